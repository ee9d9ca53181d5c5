package main

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync/atomic"

	etcdsync "go.etcd.io/etcd/client/v3/concurrency"
	"golang.org/x/sync/errgroup"

	"kv/client"
	"kv/client/concurrency"
	"kv/client/mirror"
)

// This file has the calls that a service makes with the packages mirror and concurrency.

const mirroredChanges, updateWorkers = 5000, 32

// mirrorWith opens a mirror of all keys. Then it changes one key after the other, and waits until the mirror has it.
func mirrorWith(changes int64) func(caller) (any, error) {
	return func(c caller) (any, error) {
		m, err := mirror.Open(c.ctx, c.Client, client.Prefix("k/"))
		if err != nil {
			return nil, err
		}
		defer m.Close()
		const stride = 7919 // a prime, so that the changes are spread over all keys
		for i := range changes {
			put, err := c.Put(c.ctx, keyOf(os.Getenv("KEY_FORMAT"), 1+i*stride%c.size), c.value)
			if err != nil {
				return nil, err
			}
			if _, err := m.Wait(c.ctx, put.Revision); err != nil {
				return nil, err
			}
		}
		return nil, nil
	}
}

// count counts to $N. It fails if a worker starves, which is when it gets less than a tenth of its share.
func count(c caller) (any, error) {
	turns, err := shareAmongWorkers(c.size, func() error {
		_, err := concurrency.Update(c.ctx, c.Client, []string{"a"}, func(kvs []client.KeyValue) ([]client.Op, error) {
			return []client.Op{client.OpPut("a", []byte(plusOne(string(kvs[0].Value))))}, nil
		})
		return err
	})
	if err == nil && slices.Min(turns) < c.size/updateWorkers/10 {
		err = fmt.Errorf("a worker has starved; the workers have made %v updates", turns)
	}
	return nil, err
}

func countOnEtcd(c caller) (any, error) {
	return shareAmongWorkers(c.size, func() error {
		_, err := etcdsync.NewSTM(c.etcd, func(stm etcdsync.STM) error {
			stm.Put("a", plusOne(stm.Get("a")))
			return nil
		})
		return err
	})
}

func plusOne(number string) string {
	n, _ := strconv.Atoi(number) // 0 for a key that does not exist
	return strconv.Itoa(n + 1)
}

// shareAmongWorkers calls do n times, and returns how many of the calls each worker has made.
func shareAmongWorkers(n int64, do func() error) (turns []int64, _ error) {
	turns = make([]int64, updateWorkers)
	var begun atomic.Int64
	var group errgroup.Group
	for worker := range turns {
		group.Go(func() (err error) {
			for ; err == nil && begun.Add(1) <= n; turns[worker]++ {
				err = do()
			}
			return err
		})
	}
	return turns, group.Wait()
}
