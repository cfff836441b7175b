package skifftest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"
)

const retryPause = 20 * time.Millisecond

// Cluster runs until Close, or until this process ends. Tests share it through For, also in parallel.
type Cluster struct {
	Bootstrap   string   // HOST:PORT,...
	Brokers     []string // the same as a list
	RegistryURL string   // of the first node

	nodes    []Node
	process  *exec.Cmd
	stderr   strings.Builder
	mutex    sync.Mutex // for the next four
	commands io.WriteCloser
	replies  *json.Decoder
	running  []int
	closed   bool
}

// Option is an argument of Start and Launch.
type Option struct{ flag, value string }

// Nodes sets the size of the cluster. The default is 1.
func Nodes(count int) Option { return Option{"--nodes", fmt.Sprint(count)} }

// Config changes a broker setting.
func Config(name string, value any) Option {
	return Option{"--override", fmt.Sprintf("%s=%v", name, value)}
}

// Port sets the first node's port, which the others follow. By default the system chooses them.
func Port(first int) Option { return Option{"--port", fmt.Sprint(first)} }

// RegistryPort does the same for the schema registry.
func RegistryPort(first int) Option { return Option{"--registry-port", fmt.Sprint(first)} }

// Host sets the IPv4 address of the brokers and the registry. The default is 127.0.0.1.
func Host(address string) Option { return Option{"--host", address} }

// Launch starts a cluster outside a test, as in TestMain.
func Launch(options ...Option) (_ *Cluster, err error) {
	program := cmp.Or(os.Getenv("SKIFF_BINARY"), "skiff")
	c := &Cluster{process: exec.Command(program, "server", "--nodes", "1", "--port", "0",
		"--print-json", "--stdin-commands", "--exit-with-parent", "--allow-faults")}
	for _, option := range options {
		c.process.Args = append(c.process.Args, option.flag, option.value)
	}
	c.process.Stderr = &c.stderr
	stdout, err := c.process.StdoutPipe()
	if err == nil {
		c.commands, err = c.process.StdinPipe()
	}
	if err != nil {
		return nil, err
	}
	if err := c.process.Start(); err != nil {
		return nil, fmt.Errorf("%w: put skiff on the PATH, or set SKIFF_BINARY to its absolute path", err)
	}
	c.replies = json.NewDecoder(stdout)
	if err := c.replies.Decode(&struct {
		Bootstrap *string
		Nodes     *[]Node
	}{&c.Bootstrap, &c.nodes}); err != nil {
		return nil, errors.Join(errors.New("the cluster has not started"), c.Close())
	}
	c.RegistryURL = c.nodes[0].RegistryURL
	for _, node := range c.nodes {
		c.Brokers = append(c.Brokers, node.Address)
		c.running = append(c.running, node.ID)
	}
	return c, nil
}

// Close ends the nodes and removes their data.
func (c *Cluster) Close() error {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.closed {
		return nil
	}
	c.closed, c.running = true, nil
	c.commands.Close()
	if err := c.process.Wait(); err != nil {
		return fmt.Errorf("%w\n%s", err, &c.stderr)
	}
	return nil
}

// reply has the members of all commands' replies (broker/cli/fixture/README.md).
type reply struct {
	Error, Warnings string
	Running         []int
	WaitingSince    *int64 `json:"waiting_since"`
	Records         []Record
	Leader          int
	ID, Hits        int64
}

type members = map[string]any

func (c *Cluster) command(words ...any) (r reply, err error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if _, err = fmt.Fprintln(c.commands, words...); err == nil {
		err = c.replies.Decode(&r)
	}
	if err != nil {
		return r, fmt.Errorf("the cluster has stopped: %w", err)
	}
	c.running = r.Running
	if r.Error != "" {
		err = errors.New(r.Error)
	}
	return r, err
}

// ask repeats the command while the supervisor says that it waits.
func (c *Cluster) ask(verb string, argument members) (reply, error) {
	for ; ; time.Sleep(retryPause) {
		text, err := json.Marshal(argument)
		if err != nil {
			return reply{}, err
		}
		r, err := c.command(verb, string(text))
		if err != nil || r.WaitingSince == nil {
			return r, err
		}
		argument["waiting_since"] = r.WaitingSince
	}
}
