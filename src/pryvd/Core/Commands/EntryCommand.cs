using Google.Protobuf;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Model;

namespace Pryvd.Commands;

/// <summary>A command decoded from a log entry. The envelope is null if the bytes are not a valid command.</summary>
public readonly record struct EntryCommand(LogIndex Index, CommandEnvelope? Envelope)
{
    public static EntryCommand Decode(LogIndex index, ReadOnlySpan<byte> data)
    {
        if (data.Length > Limits.CommandBytes)
        {
            return new EntryCommand(index, null);
        }

        try
        {
            return new EntryCommand(index, CommandEnvelope.Parser.ParseFrom(data));
        }
        catch (InvalidProtocolBufferException)
        {
            // The bytes are not a valid command. The client that proposed it gets an error reply, and the entry stays in every
            // node's log.
            return new EntryCommand(index, null);
        }
    }

    /// <summary>
    /// Returns null if this node supports the command. Otherwise returns the required version, and the node must stop applying
    /// the log before this command.
    /// </summary>
    public NewerCommand? CheckVersion()
    {
        var needs = Math.Max(Envelope?.Version ?? 0, Envelope?.RaiseClusterVersion?.Version ?? 0);
        return needs > CommandVersions.Known ? new NewerCommand(Index, needs) : null;
    }
}

/// <summary>
/// A command that requires a newer version of pryvd. The node stops applying the log before this command and leaves its state and
/// applied index unchanged.
/// </summary>
/// <param name="Needs">The cluster version that the command needs.</param>
public sealed record NewerCommand(LogIndex Index, uint Needs)
{
    /// <summary>
    /// Builds the error message. It recommends upgrading to the pryvd version that runs on another node which supports the
    /// command.
    /// </summary>
    public string Describe(ClusterState state)
    {
        var version = state.Nodes.Active.FirstOrDefault(node => node.CommandVersion >= Needs) is { } newer
            ? $"pryvd {newer.Version}, as on {newer.Name},"
            : "the version that the other nodes run";
        return $"stopped applying before index {Index}: the command there was written by a newer version (it needs command "
            + $"set {Needs}, this build knows {CommandVersions.Known}). No data was damaged; install {version} and start "
            + "again.";
    }
}
