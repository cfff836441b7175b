package orders

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// startSkiff returns the address of a broker that lives as long as the test.
func startSkiff(t *testing.T) string {
	t.Helper()
	broker := exec.Command("skiff", "server", "--port", "0", "--print-bootstrap", "--exit-with-parent")
	broker.Stderr = os.Stderr
	stdout, err := broker.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := broker.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = broker.Process.Signal(syscall.SIGTERM)
		if err := broker.Wait(); err != nil {
			t.Errorf("skiff: %v", err)
		}
	})
	address, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil {
		t.Fatal("skiff has not started: see its log on stderr")
	}
	return strings.TrimSpace(address)
}
