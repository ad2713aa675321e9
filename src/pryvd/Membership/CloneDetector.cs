using System.Security.Cryptography;
using Pryvd.Sessions;

namespace Pryvd.Membership;

/// <summary>
/// Records the address of a cloned machine that has the same node identity as this one. A clone is detected when it contacts this
/// machine to ask whether the node is already running (promise M14 in docs/promises.md).
/// </summary>
public sealed class CloneDetector(TimeProvider clock)
{
    private volatile Probe? _last;

    /// <summary>A random id that is new for each start of this daemon.</summary>
    public string RunId { get; } = Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(8));

    /// <summary>The clone's address, or null if no clone has contacted this node recently.</summary>
    public string? Address =>
        _last is { } last && clock.GetElapsedTime(last.At) < 4 * StartCheck.ReminderInterval ? last.Address : null;

    /// <summary>Records that a cloned machine with this node's identity has contacted this node.</summary>
    /// <returns>True if the clone is newly detected or has a new address.</returns>
    public bool RecordProbe(string address)
    {
        var before = Address;
        _last = new Probe(address, clock.GetTimestamp());
        return before != address;
    }

    private sealed record Probe(string Address, long At);
}
