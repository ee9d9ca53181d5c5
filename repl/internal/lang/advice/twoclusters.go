package advice

import (
	"context"
	"errors"

	"kv/client"
	"kv/proto/kverr"
	"kv/repl/internal/session/question"
)

// TwoClusters is the advice for a person whose node is called by the members of another cluster.
const TwoClusters = "Was a node started in the wrong folder, or was its data deleted? " +
	`To keep your keys or to start over, see "Two clusters by mistake" in docs/operate/node.md.`

// explainTwoClusters shortens the error of a node that refuses requests because another cluster calls it. The node's
// own text is meant for an operator, and scripts still get it.
func (l *Line) explainTwoClusters(err error) error {
	if !errors.Is(err, client.ErrClusterMismatch) || !question.IsAsked(l.Env) || l.Env.Client == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), quorumWait)
	defer cancel()
	status, failure := l.Env.Client.Status(ctx, "")
	if failure != nil || status.WantedBy == "" || client.OutcomeOf(err) == client.Unknown {
		return err
	}
	const text = "%s serves no keys, because the members of another cluster take it for one of theirs"
	return kverr.Advise(kverr.ErrClusterMismatch.Withf(text, status.Member), TwoClusters)
}
