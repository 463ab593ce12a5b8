package differ

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/redwingdb/redwing/internal/command/commandtest"
)

// canon returns a reply in a normal form: members and fields in a fixed order, without times that
// have passed.
func canon(words []string, v commandtest.Reply) commandtest.Reply {
	if v.Kind == '-' {
		return v
	}
	name := strings.ToLower(words[0])
	switch name {
	case "smembers", "sinter", "sunion", "sdiff", "keys", "hkeys", "hvals":
		return inGroups(v, 1)
	case "hgetall":
		return inGroups(v, 2)
	case "scan", "sscan", "hscan", "zscan":
		if len(v.Items) == 2 {
			if at := min(len(name)-len("scan"), 1) + 1; at < len(words) && words[at] != "0" {
				return commandtest.Reply{Kind: '+', Text: "from a cursor of another server"}
			}
			if v.Items[0].Text != "0" {
				return commandtest.Reply{Kind: '+', Text: "a part"}
			}
			width := 1
			if name[0] == 'h' || name[0] == 'z' {
				width = 2
			}
			v.Items = []commandtest.Reply{v.Items[0], inGroups(v.Items[1], width)}
		}
	case "sort", "sort_ro":
		if unsorted(words) && len(v.Items) > 0 { // a random choice from a set, or among equal elements: any order
			return commandtest.Reply{Kind: v.Kind, Text: fmt.Sprintf("%d elements", len(v.Items))}
		}
		v.Items = slices.Clone(v.Items)
		for i := range v.Items { // strcoll ends at a zero byte: elements that are equal up to there come in any order
			v.Items[i].Text, _, _ = strings.Cut(v.Items[i].Text, "\x00")
		}
	case "xpending":
		if len(words) > 3 {
			for _, row := range v.Items {
				row.Items[2].Text = "idle"
			}
		}
	case "xinfo":
		return timeless(v)
	}
	return v
}

// unsorted reports whether the order of a SORT is undefined: BY a name without an asterisk, or BY
// values that may be equal.
func unsorted(words []string) bool {
	is := func(word string) int {
		return slices.IndexFunc(words, func(w string) bool { return strings.EqualFold(w, word) })
	}
	i := is("by")
	return i > 0 && i+1 < len(words) && (is("alpha") > 0 || !strings.Contains(words[i+1], "*"))
}

// inGroups returns a reply whose groups of width items are sorted by their first items.
func inGroups(v commandtest.Reply, width int) commandtest.Reply {
	groups := slices.Collect(slices.Chunk(v.Items, width))
	slices.SortStableFunc(groups, func(a, b []commandtest.Reply) int { return strings.Compare(a[0].Text, b[0].Text) })
	if v.Items != nil {
		v.Items = slices.Concat(groups...)
	}
	return v
}

func plain(v commandtest.Reply) string {
	if v.Null {
		return fmt.Sprintf("%cnull", v.Kind)
	}
	switch v.Kind {
	case '*', '~', '%', '>':
		items := make([]string, len(v.Items))
		for i, item := range v.Items {
			items[i] = plain(item)
		}
		return fmt.Sprintf("%c%d[%s]", v.Kind, len(v.Items), strings.Join(items, " "))
	}
	return fmt.Sprintf("%c%q", v.Kind, v.Text)
}

// timeless removes from a reply of XINFO the times, the fields that Redis 7.2 added, and the
// progress of groups, which Redis 7.0 miscounts after trims (see TestLater).
func timeless(v commandtest.Reply) commandtest.Reply {
	isMap := v.Kind == '%' || len(v.Items)%2 == 0 && len(v.Items) > 0 && v.Items[0].Kind == '$'
	if !isMap {
		for i, item := range v.Items {
			v.Items[i] = timeless(item)
		}
		return v
	}
	var kept []commandtest.Reply
	for i := 0; i+1 < len(v.Items); i += 2 {
		switch value := v.Items[i+1]; v.Items[i].Text {
		case "idle", "inactive", "seen-time", "active-time", "radix-tree-nodes", "entries-read", "lag":
		case "pel", "pending":
			for _, row := range value.Items {
				if n := len(row.Items); n >= 3 {
					row.Items[n-2].Text = "time" // id, [consumer], delivery time, count
				}
			}
			kept = append(kept, v.Items[i], value)
		case "entries", "first-entry", "last-entry":
			kept = append(kept, v.Items[i], value) // fields of entries may have any name
		default:
			kept = append(kept, v.Items[i], timeless(value))
		}
	}
	v.Items = kept
	return v
}

// aSecondApart reports whether two replies count seconds and differ by one, because one was read
// a moment later.
func aSecondApart(a, b string) bool {
	var x, y int
	_, errA := fmt.Sscanf(a, ":%d\r\n", &x)
	_, errB := fmt.Sscanf(b, ":%d\r\n", &y)
	return errA == nil && errB == nil && (x-y == 1 || y-x == 1)
}

// progress matches the progress of a group in the bytes of a reply.
var progress = regexp.MustCompile(`\$12\r\nentries-read\r\n.*\r\n\$3\r\nlag\r\n.*\r\n`)

// shorten writes the doubles of a reply as Redis 7.2 does. changed reports whether any looked
// different before.
func shorten(v commandtest.Reply) (_ commandtest.Reply, changed bool) {
	if v.Kind == '$' || v.Kind == ',' {
		s := shortest(v.Text)
		changed = s != v.Text
		v.Text = s
		return v, changed
	}
	items := make([]commandtest.Reply, len(v.Items))
	for i, item := range v.Items {
		var c bool
		items[i], c = shorten(item)
		changed = changed || c
	}
	if v.Items != nil {
		v.Items = items
	}
	return v, changed
}

// lastDigit reports whether two replies differ only in the last bit or two of doubles that are no
// integers: stored distances.
func lastDigit(a, b commandtest.Reply) bool {
	return alike(a, b, func(a, b string) bool {
		x, err := strconv.ParseFloat(a, 64)
		y, err2 := strconv.ParseFloat(b, 64)
		return err == nil && err2 == nil && min(len(a), len(b)) >= 15 && x != math.Trunc(x) && math.Abs(x-y) <= math.Abs(x)*4.5e-16
	})
}

// signOfZero reports whether two replies differ only in the signs of zeros.
func signOfZero(a, b commandtest.Reply) bool {
	return alike(a, b, func(a, b string) bool { return isZero(a) && isZero(b) })
}

func isZero(text string) bool { return text == "0" || text == "-0" }

// alike reports whether two replies are equal, except for texts that same considers equal.
func alike(a, b commandtest.Reply, same func(a, b string) bool) bool {
	if len(a.Items) != len(b.Items) || a.Kind != b.Kind {
		return false
	}
	for i := range a.Items {
		if !alike(a.Items[i], b.Items[i], same) {
			return false
		}
	}
	return a.Text == b.Text || same(a.Text, b.Text)
}

// shortest converts a double with 17 digits, as Redis 7.0 writes it, to the shortest form that
// reads back, as in Redis 7.2 (fpconv). It returns other texts unchanged.
func shortest(text string) string {
	f, err := strconv.ParseFloat(text, 64)
	if err != nil || g17(f) != text || !strings.Contains(text, "e") && len(text) < 10 {
		return text
	}
	if f == math.Trunc(f) && math.Abs(f) <= 1<<62 { // d2string writes these as integers
		return strconv.FormatInt(int64(f), 10)
	}
	sign := ""
	if f < 0 {
		sign, f = "-", -f
	}
	mantissa, exp, _ := strings.Cut(strconv.FormatFloat(f, 'e', -1, 64), "e")
	digits := strings.Replace(mantissa, ".", "", 1)
	e, _ := strconv.Atoi(exp)
	k := e - len(digits) + 1 // f = digits * 10^k
	abs := max(e, -e)
	switch {
	case k >= 0 && abs < len(digits)+7:
		return sign + digits + strings.Repeat("0", k)
	case k < 0 && (k > -7 || abs < 4):
		if point := len(digits) + k; point > 0 {
			return sign + digits[:point] + "." + digits[point:]
		} else {
			return sign + "0." + strings.Repeat("0", -point) + digits
		}
	}
	if len(digits) > 1 {
		digits = digits[:1] + "." + digits[1:]
	}
	return fmt.Sprintf("%s%se%+d", sign, digits, e)
}

// g17 is C's %.17g.
func g17(f float64) string {
	s := strconv.FormatFloat(f, 'g', 17, 64)
	mantissa, exp, sci := strings.Cut(s, "e")
	if strings.Contains(mantissa, ".") {
		mantissa = strings.TrimRight(strings.TrimRight(mantissa, "0"), ".")
	}
	if !sci {
		return mantissa
	}
	return mantissa + "e" + exp
}
