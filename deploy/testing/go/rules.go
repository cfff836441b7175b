package skifftest

import (
	"fmt"
	"slices"
	"time"
)

// rule tracks the fault of a block. A node that ends forgets its rules, hits and ids, and a paused one misses a removal.
type rule struct {
	nodes       []int // that have it
	hit, closed bool
}

type ruleStatus struct{ ID, Hits int64 }

// forget reports whether one of the nodes had the rule.
func (r *rule) forget(nodes ...int) bool {
	before := len(r.nodes)
	r.nodes = slices.DeleteFunc(r.nodes, func(node int) bool { return slices.Contains(nodes, node) })
	return len(r.nodes) < before
}

func (k *Kafka) addRule(fault Fault) *rule {
	k.t.Helper()
	for {
		var status ruleStatus
		k.must(k.request("POST", "/faults", fault, &status))
		if k.rules[status.ID] == nil {
			k.rules[status.ID] = &rule{nodes: slices.Clone(k.running)}
			return k.rules[status.ID]
		}
		k.deleteRule(status.ID) // restarted nodes have chosen an id that a paused one still has
	}
}

func (k *Kafka) nodeCommand(verb string, node int) {
	k.t.Helper()
	for id, r := range k.rules {
		if !r.hit && slices.Contains(r.nodes, node) && slices.Contains(k.running, node) {
			var list struct{ Faults []ruleStatus }
			k.must(k.request("GET", "/faults", nil, &list))
			r.hit = slices.ContainsFunc(list.Faults, func(status ruleStatus) bool { return status.ID == id && status.Hits > 0 })
		}
		if verb == "kill" || verb == "restart" {
			r.forget(node)
		}
	}
	k.command(verb, node)
	k.removeClosedRules()
}

func (k *Kafka) removeClosedRules() {
	k.t.Helper()
	for id, r := range k.rules {
		if r.closed && r.forget(k.running...) && k.deleteRule(id).Hits > 0 {
			r.hit = true
		}
		if len(r.nodes) == 0 {
			delete(k.rules, id)
		}
	}
}

func (k *Kafka) deleteRule(id int64) ruleStatus {
	k.t.Helper()
	return retry(k, func(time.Duration) (status ruleStatus, err error) {
		err = k.request("DELETE", fmt.Sprint("/faults/", id), nil, &status)
		return status, err
	})
}
