package node

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"go.uber.org/zap"
)

// TestLogFormats checks both formats, and that people get an address beside the id of a node.
func TestLogFormats(t *testing.T) {
	id := strings.Repeat("a", idLength)
	addrOf := func(asked string) string { return map[string]string{id: "10.0.0.1:7000"}[asked] }
	for _, format := range []string{"text", "json"} {
		path := filepath.Join(t.TempDir(), "log")
		log, _, file, err := newLogger(path, "notice", format, addrOf)
		if err != nil {
			t.Fatal(err)
		}
		log.Named("failover").Info("replica promoted", zap.String("node", id), zap.String("other", strings.Repeat("b", idLength)))
		log.Debug("nobody asked")
		file.Close()
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Count(string(text), "\n") != 1 || !strings.Contains(string(text), "10.0.0.1:7000") {
			t.Errorf("%s: %s", format, text)
		}
		var line map[string]string
		if format == "json" && (json.Unmarshal(text, &line) != nil || line["msg"] != "replica promoted" || line["node_addr"] != "10.0.0.1:7000" || line["level"] != "INFO" || line["time"] == "" || line["part"] != "failover") {
			t.Errorf("%s", text)
		}
	}
}

func TestLogFormatDirective(t *testing.T) {
	for format, isJSON := range map[string]bool{"json": true, "text": false, "legacy": false} {
		path := filepath.Join(t.TempDir(), "log")
		r := start(t, "--port", strconv.Itoa(freePort(t)), "--dir", t.TempDir(), "--logfile", path, "--log-format", format)
		r.awaitReply("PING", "+PONG")
		r.end()
		text, err := os.ReadFile(path)
		if first, _, _ := strings.Cut(string(text), "\n"); first == "" || json.Valid([]byte(first)) != isJSON {
			t.Errorf("%s: %q, %v", format, first, err)
		}
	}
}
