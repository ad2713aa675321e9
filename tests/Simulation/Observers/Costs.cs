namespace Simulation.Observers;

/// <summary>
/// Message sizes in bytes, without TLS and HTTP/2 framing. They are upper bounds for the daemon's real messages, which a test of
/// the daemon enforces.
/// </summary>
internal static class Costs
{
    /// <summary>One entry with a command that writes a 256-byte value, including its envelope.</summary>
    public const int Entry = 420;

    /// <summary>The status that an upstream sends with each frame.</summary>
    public const int UpstreamStatus = 80;

    public const int PullRequest = 60;

    /// <summary>A Raft message without entries.</summary>
    public const int RaftMessage = 64;
}
