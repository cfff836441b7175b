package skifftest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"
)

const (
	timeout    = 30 * time.Second
	retryPause = 20 * time.Millisecond
)

// A failover may end this.
var errUnavailable = errors.New("unavailable")

// Idle connections would outlive the test, and leak detectors would report their goroutines.
var client = http.Client{Timeout: timeout, Transport: &http.Transport{DisableKeepAlives: true}}

// request calls the admin port of a running node.
func (k *Kafka) request(method, path string, body, answer any) error {
	k.t.Helper()
	var content bytes.Buffer
	if body != nil {
		k.must(json.NewEncoder(&content).Encode(body))
	}
	request, err := http.NewRequest(method, k.runningNode().AdminURL+path, &content)
	k.must(err)
	request.Header.Set("Content-Type", "application/json")
	response, err := client.Do(request)
	k.must(err)
	defer response.Body.Close()
	if response.StatusCode < 400 {
		return json.NewDecoder(response.Body).Decode(answer)
	}
	var refusal struct{ Error string }
	k.must(json.NewDecoder(response.Body).Decode(&refusal))
	// The rules of a resumed node are not found until it is unfenced.
	if response.StatusCode >= 500 || method == "DELETE" {
		return fmt.Errorf("%w: %s", errUnavailable, refusal.Error)
	}
	return errors.New(refusal.Error)
}

func retry[T any](k *Kafka, attempt func(waited time.Duration) (T, error)) T {
	k.t.Helper()
	for began := time.Now(); ; time.Sleep(retryPause) {
		waited := time.Since(began)
		if result, err := attempt(waited); !errors.Is(err, errUnavailable) || waited > timeout {
			k.must(err)
			return result
		}
	}
}
