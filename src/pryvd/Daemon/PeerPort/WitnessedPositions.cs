using System.Globalization;
using Microsoft.Extensions.Logging;
using Pryv.Internal.V1;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Components;

namespace Pryvd.PeerPort;

/// <summary>
/// Remembers the positions that other nodes have reported for their mirrored standbys and synchronous followers. They are stored,
/// because a disk may be reset to an older image while all machines are off.
/// </summary>
internal sealed class WitnessedPositions(string file, ILogger log)
{
    /// <summary>Each node reports once a second.</summary>
    private static readonly TimeSpan MinWriteInterval = TimeSpan.FromMilliseconds(800);

    private readonly Lock _gate = new();
    private Deadline? _nextWrite;
    private bool _hasChanged;
    private bool _isWriting;

    private Dictionary<(NodeId Node, InstanceId Instance), StandbyPosition> Known => field ??= Read();

    /// <returns>For an empty request, all positions of the node.</returns>
    public StandbyPositions Exchange(ClusterState state, NodeId node, StandbyPositions request)
    {
        if (request.Positions.Count == 0)
        {
            lock (_gate)
            {
                return new StandbyPositions
                {
                    Positions = { Known.Where(item => item.Key.Node == node).Select(item => item.Value) },
                };
            }
        }

        if (Remember(state, node, request) is { } lines)
        {
            Write(lines);
        }

        return new StandbyPositions();
    }

    private static bool IsCopyOn(Assignment? assignment, NodeId node) =>
        assignment?.Standby == node || (assignment?.Role == InstanceRole.Follower && assignment.Node == node);

    /// <returns>The new content of the file, if it is due.</returns>
    private string? Remember(ClusterState state, NodeId node, StandbyPositions request)
    {
        using var gate = _gate.EnterScope();
        foreach (var position in request.Positions)
        {
            if (!InstanceId.TryParse(position.Instance, out var instance))
            {
                continue;
            }

            // A node that has returned with an old disk must not lower its own record.
            var known = Known.GetValueOrDefault((node, instance));
            if (known?.Stream != position.Stream || known.Position <= position.Position)
            {
                _hasChanged |= (known?.Stream, known?.Position) != (position.Stream, position.Position);
                Known[(node, instance)] = position;
            }
        }

        foreach (var ended in Known.Keys.Where(key => !IsCopyOn(state.Running.Assignments.Find(key.Instance), key.Node)).ToList())
        {
            Known.Remove(ended);
        }

        if (!_hasChanged || _isWriting || _nextWrite is { IsExpired: false })
        {
            return null;
        }

        (_hasChanged, _isWriting, _nextWrite) = (false, true, Deadline.In(MinWriteInterval));
        return string.Concat(
            Known.Select(item =>
                FormattableString.Invariant(
                    $"{item.Key.Node.Value} {item.Key.Instance} {item.Value.Stream} {item.Value.Position}\n"
                )
            )
        );
    }

    /// <summary>A slow disk must not delay the answers, so no lock is held.</summary>
    private void Write(string lines)
    {
        try
        {
            DurableFile.Write(file, System.Text.Encoding.UTF8.GetBytes(lines), UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            log.LogDebug("The positions of other nodes were not stored: {Reason}", failure.Message);
        }
        finally
        {
            using var gate = _gate.EnterScope();
            _isWriting = false;
        }
    }

    private Dictionary<(NodeId Node, InstanceId Instance), StandbyPosition> Read()
    {
        var known = new Dictionary<(NodeId Node, InstanceId Instance), StandbyPosition>();
        foreach (var line in File.Exists(file) ? File.ReadAllLines(file) : [])
        {
            if (
                line.Split(' ') is [var node, var name, var streamText, var positionText]
                && InstanceId.TryParse(name, out var instance)
                && long.TryParse(streamText, CultureInfo.InvariantCulture, out var stream)
                && long.TryParse(positionText, CultureInfo.InvariantCulture, out var position)
            )
            {
                known[(new NodeId(node), instance)] = new StandbyPosition
                {
                    Instance = name,
                    Stream = stream,
                    Position = position,
                    IsFromDisk = true,
                };
            }
        }

        return known;
    }
}
