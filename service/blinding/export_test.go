package blinding

import (
	"context"

	"github.com/holdfastdb/holdfast/session"
)

func (s *Keeper) KnowsKey() bool { return s.known.Load() != nil }

func (s *Keeper) StoreBlinding(ctx context.Context, key session.BlindingKey, sealKeys [][]byte, old []byte) error {
	return s.storeBlinding(ctx, key, sealKeys, old)
}
