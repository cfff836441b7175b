// Package skifftest gives tests a Kafka-compatible cluster. It runs $SKIFF_BINARY, or skiff from the PATH.
//
// The methods of Kafka and Node end the test with t.Fatal when they fail, so call them from the test's goroutine.
package skifftest

import "testing"

// Kafka is a running cluster, as one test uses it.
type Kafka struct {
	Bootstrap string   // HOST:PORT,...
	Brokers   []string // the same as a list
	Nodes     []*Node  // by id

	t       testing.TB
	cluster *Cluster
}

// Node is one process of the cluster.
type Node struct {
	ID          int
	Address     string
	RegistryURL string `json:"registry_url"`
	AdminURL    string `json:"admin_url"`

	kafka *Kafka
}

// Start runs a cluster until the end of the test. If the test fails, the broker's warnings are logged.
func Start(t testing.TB, options ...Option) *Kafka {
	t.Helper()
	cluster, err := Launch(options...)
	if err != nil {
		t.Fatalf("skifftest: %v", err)
	}
	t.Cleanup(func() {
		if err := cluster.Close(); err != nil {
			t.Errorf("skifftest: %v", err)
		}
	})
	return cluster.For(t)
}

// For lets a test use the cluster. If the test fails, the broker's warnings are logged.
func (c *Cluster) For(t testing.TB) *Kafka {
	k := &Kafka{Bootstrap: c.Bootstrap, Brokers: c.Brokers, t: t, cluster: c}
	for _, node := range c.nodes {
		node.kafka = k
		k.Nodes = append(k.Nodes, &node)
	}
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		if r, _ := c.command("warnings"); r.Warnings != "" {
			t.Logf("Kafka broker warnings:\n%s", r.Warnings)
		}
	})
	return k
}

// RegistryURL is the schema registry of a running node.
func (k *Kafka) RegistryURL() string {
	k.t.Helper()
	k.cluster.mutex.Lock()
	defer k.cluster.mutex.Unlock()
	if len(k.cluster.running) == 0 {
		k.t.Fatal("skifftest: no node is running")
	}
	return k.Nodes[k.cluster.running[0]].RegistryURL
}

// Warnings returns the warnings and errors that the nodes have logged.
func (k *Kafka) Warnings() string {
	k.t.Helper()
	return k.must(k.cluster.command("warnings")).Warnings
}

// Kill ends the node with SIGKILL.
func (n *Node) Kill() { n.kafka.t.Helper(); n.command("kill") }

// Pause freezes the node. Its connections stay open.
func (n *Node) Pause() { n.kafka.t.Helper(); n.command("pause") }

// Resume ends a pause.
func (n *Node) Resume() { n.kafka.t.Helper(); n.command("resume") }

// Restart shuts the node down if it runs, and starts it with the same data and ports.
func (n *Node) Restart() { n.kafka.t.Helper(); n.command("restart") }

func (n *Node) command(verb string) {
	n.kafka.t.Helper()
	n.kafka.must(n.kafka.cluster.command(verb, n.ID))
}

func (k *Kafka) ask(verb string, argument members) reply {
	k.t.Helper()
	return k.must(k.cluster.ask(verb, argument))
}

func (k *Kafka) must(r reply, err error) reply {
	k.t.Helper()
	if err != nil {
		k.t.Fatalf("skifftest: %v", err)
	}
	return r
}
