// Package skifftest gives each test a Kafka-compatible cluster. It runs $SKIFF_BINARY, or skiff from the PATH.
//
// Its functions end the test with t.Fatal when they fail, so call them from the test's goroutine.
package skifftest

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Kafka is a running cluster.
type Kafka struct {
	Bootstrap string   // HOST:PORT,...
	Brokers   []string // the same as a list
	Nodes     []*Node  // by id

	t        testing.TB
	commands io.WriteCloser
	replies  *json.Decoder
	running  []int
	rules    map[int64]*rule // by id
}

// Node is one process of the cluster.
type Node struct {
	ID          int
	Address     string
	RegistryURL string `json:"registry_url"`
	AdminURL    string `json:"admin_url"`

	kafka *Kafka
}

// Option is an argument of Start.
type Option struct{ flag, value string }

// Nodes sets the size of the cluster. The default is 1.
func Nodes(count int) Option { return Option{"--nodes", fmt.Sprint(count)} }

// Config changes a broker setting.
func Config(name string, value any) Option {
	return Option{"--override", fmt.Sprintf("%s=%v", name, value)}
}

// Start runs a cluster until the end of the test. If the test fails, the broker's warnings are logged.
func Start(t testing.TB, options ...Option) *Kafka {
	t.Helper()
	program := os.Getenv("SKIFF_BINARY")
	if program == "" {
		program = "skiff"
	}
	process := exec.Command(program, "server", "--nodes", "1", "--port", "0",
		"--print-json", "--stdin-commands", "--exit-with-parent", "--allow-faults")
	for _, option := range options {
		process.Args = append(process.Args, option.flag, option.value)
	}
	var stderr strings.Builder
	process.Stderr = &stderr
	k := &Kafka{t: t, rules: map[int64]*rule{}}
	stdout, err := process.StdoutPipe()
	k.must(err)
	k.replies = json.NewDecoder(stdout)
	k.commands, err = process.StdinPipe()
	k.must(err)
	if err := process.Start(); err != nil {
		t.Fatalf("skifftest: %v: put skiff on the PATH, or set SKIFF_BINARY to its absolute path", err)
	}
	t.Cleanup(func() {
		k.commands.Close()
		if err := process.Wait(); err != nil {
			t.Errorf("skifftest: %v\n%s", err, &stderr)
		}
	})
	if err := k.replies.Decode(k); err != nil {
		t.Fatal("skifftest: the cluster has not started")
	}
	t.Cleanup(func() {
		if warnings := k.Warnings(); t.Failed() && warnings != "" {
			t.Logf("Kafka broker warnings:\n%s", warnings)
		}
	})
	for _, node := range k.Nodes {
		node.kafka = k
		k.Brokers = append(k.Brokers, node.Address)
		k.running = append(k.running, node.ID)
	}
	return k
}

// RegistryURL is the schema registry of a running node.
func (k *Kafka) RegistryURL() string { k.t.Helper(); return k.runningNode().RegistryURL }

// Warnings returns the warnings and errors that the nodes have logged.
func (k *Kafka) Warnings() string { k.t.Helper(); return k.command("warnings") }

// Kill ends the node with SIGKILL.
func (n *Node) Kill() { n.kafka.t.Helper(); n.kafka.nodeCommand("kill", n.ID) }

// Pause freezes the node. Its connections stay open.
func (n *Node) Pause() { n.kafka.t.Helper(); n.kafka.nodeCommand("pause", n.ID) }

// Resume ends a pause.
func (n *Node) Resume() { n.kafka.t.Helper(); n.kafka.nodeCommand("resume", n.ID) }

// Restart shuts the node down if it runs, and starts it with the same data and ports.
func (n *Node) Restart() { n.kafka.t.Helper(); n.kafka.nodeCommand("restart", n.ID) }

func (k *Kafka) command(words ...any) (warnings string) {
	k.t.Helper()
	var reply struct {
		Error, Warnings string
		Running         []int
	}
	_, err := fmt.Fprintln(k.commands, words...)
	k.must(err)
	k.must(k.replies.Decode(&reply))
	k.running = reply.Running
	if reply.Error != "" {
		k.t.Fatalf("skifftest: %s", reply.Error)
	}
	return reply.Warnings
}

func (k *Kafka) runningNode() *Node {
	k.t.Helper()
	if len(k.running) == 0 {
		k.t.Fatal("skifftest: no node is running")
	}
	return k.Nodes[k.running[0]]
}

func (k *Kafka) must(err error) {
	k.t.Helper()
	if err != nil {
		k.t.Fatalf("skifftest: %v", err)
	}
}
