// Command etcd runs a member of etcd for versus and for the tests of kv's shell: etcd --config-file FILE. Unlike
// etcd's own command, it needs no further modules.
package main

import (
	"flag"
	"log"

	"go.etcd.io/etcd/server/v3/embed"
)

func main() {
	file := flag.String("config-file", "", "etcd's configuration, as YAML or JSON")
	flag.Parse()
	cfg, err := embed.ConfigFromFile(*file)
	if err != nil {
		log.Fatal(err)
	}
	e, err := embed.StartEtcd(cfg)
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(<-e.Err())
}
