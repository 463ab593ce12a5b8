package metrics

import (
	"slices"
	"strconv"
	"strings"
)

// families collects samples by metric, because the format wants all samples of a metric in one place.
type families map[string]*family

type family struct {
	kind    kind
	help    string
	samples []byte
}

// add adds a sample. labels are pairs of a name and a value. suffix is empty except for summaries and histograms.
func (f families) add(n name, suffix string, value float64, labels ...string) {
	m := f[n.metric]
	if m == nil {
		m = &family{kind: n.kind, help: n.help}
		f[n.metric] = m
	}
	m.samples = append(append(m.samples, n.metric...), suffix...)
	for i := 0; i+1 < len(labels); i += 2 {
		before := byte(',')
		if i == 0 {
			before = '{'
		}
		m.samples = append(append(append(m.samples, before), labels[i]...), `="`...)
		m.samples = append(append(m.samples, escaper.Replace(labels[i+1])...), '"')
	}
	if len(labels) > 0 {
		m.samples = append(m.samples, '}')
	}
	m.samples = append(strconv.AppendFloat(append(m.samples, ' '), value, 'g', -1, 64), '\n')
}

var escaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// appendText appends all metrics, sorted by name.
func (f families) appendText(dst []byte) []byte {
	var names []string
	for metric := range f {
		names = append(names, metric)
	}
	slices.Sort(names)
	for _, metric := range names {
		m := f[metric]
		dst = append(dst, "# HELP "+metric+" "+m.help+"\n"...)
		dst = append(dst, "# TYPE "+metric+" "+string(m.kind)+"\n"...)
		dst = append(dst, m.samples...)
	}
	return dst
}
