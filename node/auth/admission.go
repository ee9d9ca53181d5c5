package auth

import (
	"cmp"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"google.golang.org/grpc/metadata"

	"kv/internal/pki"
)

// A member that was down while another one joined may have to vote for it, with nobody to ask. So the leader signs an
// admission for each new member, which shows it together with the admissions that the leader had: a chain.
//
// An admission names a committed log entry at which its holder was a member. A log that is at least as up to date as that
// entry has the joining (section 5.4.1 of the Raft paper), so its configuration decides alone: if that lacks the holder, the
// holder was removed. For an older log, an admission counts if a member of its configuration has signed it, or the
// holder of an admission that counts. That trusts nobody who could not have led with this member's vote anyway.

const (
	admissionFile = "admission.json"
	admissionKey  = "kv-admission-bin" // in the metadata of a call
	// maxChain is how many admissions a member shows with each call, the newest ones. They fit into the 8 KiB of a
	// call's headers.
	maxChain = 10
	// leaderAdmissionsFile has the whole chain of the leader that has added the member, if that is too long for
	// admissionFile.
	leaderAdmissionsFile = "leader-admissions.json"
	// maxWholeChain is how many admissions a member shows in CompareLogs. A member that depends on them verifies them
	// for each message until it has caught up, which takes up to 20 ms.
	maxWholeChain = 200
)

// View is who the members are according to one member's log.
type View struct {
	ClusterID string
	// Members are the server IDs in the latest configuration.
	Members []string
	// Term and Index are those of the last log entry.
	Term, Index uint64
}

// Before reports whether the log is less up to date than one that ends with an entry.
func (v View) Before(term, index uint64) bool {
	return cmp.Or(cmp.Compare(v.Term, term), cmp.Compare(v.Index, index)) < 0
}

// admission says that a server ID was a member at a committed log entry.
type admission struct {
	Member string `json:"member"`
	Term   uint64 `json:"term"`
	Index  uint64 `json:"index"`
	// Signer is the public key of the member that says so (PKIX, DER). Its fingerprint is that member's incarnation.
	Signer    []byte `json:"signer"`
	Signature []byte `json:"signature"`
}

// digest returns what is signed. It begins with a text that nothing else does which a member's key signs.
func (a admission) digest(clusterID string) []byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "kv admission\n%q\n%q\n%d\n%d", clusterID, a.Member, a.Term, a.Index))
	return sum[:]
}

// signedBy reports whether one of the members has signed the admission for a cluster.
func (a admission) signedBy(members []string, clusterID string) bool {
	return verify(members, a.Signer, a.digest(clusterID), a.Signature)
}

// verify reports whether signer is the public key of one of the members, and has signed a digest.
func verify(members []string, signer, digest, signature []byte) bool {
	parsed, err := x509.ParsePKIXPublicKey(signer)
	key, ok := parsed.(*ecdsa.PublicKey)
	if err != nil || !ok {
		return false
	}
	incarnation := "@" + pki.Fingerprint(key)
	return slices.ContainsFunc(members, func(id string) bool { return strings.HasSuffix(id, incarnation) }) &&
		ecdsa.VerifyASN1(key, digest, signature)
}

// sign returns the member's public key, and its signature of a digest.
func (k *Keyring) sign(digest []byte) (signer, signature []byte, err error) {
	if signer, err = x509.MarshalPKIXPublicKey(k.key.Public()); err != nil {
		return nil, nil, err
	}
	signature, err = k.key.Sign(rand.Reader, digest, crypto.SHA256)
	return signer, signature, err
}

// parseChain returns the admissions of a chain, the oldest first; none if it is invalid.
func parseChain(data []byte) []admission { return parseUpTo(maxChain, data) }

// parseUpTo is parseChain for a chain of at most limit admissions.
func parseUpTo(limit int, data []byte) []admission {
	var chain []admission
	if len(data) > limit<<10 || json.Unmarshal(data, &chain) != nil || len(chain) > limit {
		return nil
	}
	return chain
}

// with returns the members of the view, and those that a chain shows to have joined later.
func (v View) with(chain []admission) []string {
	members := slices.Clone(v.Members)
	for _, a := range chain {
		if v.Before(a.Term, a.Index) && a.signedBy(members, v.ClusterID) {
			members = append(members, a.Member)
		}
	}
	return members
}

// admit returns the chain of a new member.
func (k *Keyring) admit(clusterID string, a admission) (_ []byte, err error) {
	if a.Signer, a.Signature, err = k.sign(a.digest(clusterID)); err != nil {
		return nil, err
	}
	chain := append(parseChain([]byte(k.chain())), a)
	return json.Marshal(chain[max(0, len(chain)-maxChain):])
}

// chain returns this member's chain, "" if it has created the cluster or joined one of kv 0.3.0.
func (k *Keyring) chain() string { return *cmp.Or(k.admissions.Load(), new("")) }

// WholeChain returns the member's chain including the admissions that do not fit into a call's headers; nil if it has
// none.
func (k *Keyring) WholeChain() []byte {
	own := parseChain([]byte(k.chain()))
	if len(own) == 0 {
		return nil
	}
	data, _ := k.cfg.Dir.ReadFile(leaderAdmissionsFile) // few members have it
	if leaders := parseUpTo(maxWholeChain, data); len(leaders) > 0 {
		own = append(leaders[max(0, len(leaders)+1-maxWholeChain):], own[len(own)-1])
	}
	data, _ = json.Marshal(own) // never fails for these types
	return data
}

// LeaderAdmissions returns what a member that this one adds needs beside its admission; nil for nothing.
func (k *Keyring) LeaderAdmissions() []byte {
	if len(parseChain([]byte(k.chain()))) < maxChain {
		return nil
	}
	return k.WholeChain()
}

// SetLeaderAdmissions saves the LeaderAdmissions of the leader that has added the node.
func (k *Keyring) SetLeaderAdmissions(data []byte) error {
	if len(data) == 0 {
		return nil
	}
	if err := k.cfg.Dir.WriteFile(leaderAdmissionsFile, data); err != nil {
		return fmt.Errorf("save the leader's admissions: %w", err)
	}
	return nil
}

// SetAdmission saves the admission with which the node has joined.
func (k *Keyring) SetAdmission(data []byte) error {
	if err := k.cfg.Dir.WriteFile(admissionFile, data); err != nil {
		return fmt.Errorf("save the admission: %w", err)
	}
	return k.readAdmission()
}

// readAdmission reads the member's chain. A damaged one is ignored: the member rarely needs it.
func (k *Keyring) readAdmission() error {
	data, err := k.cfg.Dir.ReadFile(admissionFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the admission: %w", err)
	}
	if parseChain(data) != nil {
		k.admissions.Store(new(string(data)))
	}
	return nil
}

// ShowAdmission adds this member's admission to the calls that are made with a context.
func (k *Keyring) ShowAdmission(ctx context.Context) context.Context {
	if chain := k.chain(); chain != "" {
		return metadata.AppendToOutgoingContext(ctx, admissionKey, chain)
	}
	return ctx
}

// shownChain returns the chain in the metadata of a call.
func shownChain(ctx context.Context) []admission {
	if shown := metadata.ValueFromIncomingContext(ctx, admissionKey); len(shown) > 0 {
		return parseChain([]byte(shown[0]))
	}
	return nil
}

// admitted reports whether a chain shows that a caller that this member does not know has joined later than its log
// ends. The chain may continue the last long one that this member has verified.
func (g *Guard) admitted(chain []admission, p Peer) bool {
	view := g.view()
	if slices.ContainsFunc(view.with(chain), p.Is) {
		return true
	}
	long := g.longChain.Load()
	return long != nil && slices.ContainsFunc(view.with(slices.Concat(*long, chain)), p.Is)
}

// view returns the view by which this member judges admissions. A log that ends before the member's own admission may
// name members that were removed before it joined. Then the members that it trusts anyway take the place of that
// log's configuration, and only later admissions than its own count. For example, n2 joins n1 and fails before it has
// an entry, and n3 replaces n1. n2 was told of n1, and n1 has admitted n3.
func (g *Guard) view() View {
	view := g.Newest()
	if chain := parseChain([]byte(g.Keyring.chain())); len(chain) > 0 {
		if own := chain[len(chain)-1]; view.Before(own.Term, own.Index) {
			view.Members, view.Term, view.Index = g.Members(), own.Term, own.Index
		}
	}
	return view
}
