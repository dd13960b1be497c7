// This file is added to the checker of etcd's robustness suite when the suite is built.

package validate

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/anishathalye/porcupine"

	"go.etcd.io/etcd/tests/v3/robustness/model"
)

// withOutcomesFromLog requires each transaction that timed out to have the outcome that a replay of the log gives it.
// Otherwise, the checker tries every outcome in every order, and a few dozen such transactions exhaust its memory.
// One that changed nothing is left out, as a failed read is, so it cannot explain anything that a client has seen.
func withOutcomesFromLog(operations []porcupine.Operation, log []model.EtcdRequest) []porcupine.Operation {
	unclaimed := changesOf(log)
	var kept, timedOut []porcupine.Operation
	for _, operation := range operations {
		txn, seen := txnOf(operation.Input), operation.Output.(model.MaybeEtcdResponse)
		changes, isLogged := unclaimed[txn]
		if isLogged && (seen.Error != "" || (seen.Persisted && seen.PersistedRevision == 0)) {
			timedOut = append(timedOut, operation)
			continue
		}
		kept = append(kept, operation)
		if isLogged {
			unclaimed[txn] = slices.DeleteFunc(changes, func(r model.MaybeEtcdResponse) bool { return model.Match(r, seen) })
		}
	}
	// Identical transactions are interchangeable, so the earliest call can take the earliest change.
	slices.SortFunc(timedOut, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	for _, operation := range timedOut {
		if txn := txnOf(operation.Input); len(unclaimed[txn]) > 0 {
			operation.Output, unclaimed[txn] = unclaimed[txn][0], unclaimed[txn][1:]
			kept = append(kept, operation)
		}
	}
	return kept
}

// changesOf has an entry for each distinct transaction in the log, with the responses of the runs that changed a key.
func changesOf(log []model.EtcdRequest) map[string][]model.MaybeEtcdResponse {
	state, err := model.NewReplay(log).StateForRevision(1)
	if err != nil {
		panic(err)
	}
	changes := map[string][]model.MaybeEtcdResponse{}
	for _, request := range log {
		next, response := state.Step(request)
		if request.Txn != nil {
			responses := changes[txnOf(request)]
			if next.Revision > state.Revision {
				responses = append(responses, response)
			}
			changes[txnOf(request)] = responses
		}
		state = next
	}
	return changes
}

func txnOf(request any) string {
	return fmt.Sprint(request.(model.EtcdRequest).Txn)
}
