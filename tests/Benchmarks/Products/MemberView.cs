namespace Benchmarks.Products;

/// <summary>The cluster as one member sees it.</summary>
/// <param name="Leader">The leader's product-specific id, or empty if the member knows no leader.</param>
/// <param name="IsLeader">Whether this member considers itself the leader.</param>
/// <param name="AllVote">Whether all three members are voters, as far as this member knows.</param>
internal sealed record MemberView(string Leader, bool IsLeader, long Term, bool AllVote);
