namespace Pryv.Consensus.Log;

/// <summary>Identifies the cluster and member that own a log. Stored in the header of every segment file.</summary>
public sealed record LogIdentity(Guid Cluster, MemberId Member, Epoch Epoch);
