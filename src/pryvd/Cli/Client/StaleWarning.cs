using Grpc.Core;
using Pryv.V1;

namespace Pryvd.Cli.Client;

/// <summary>Tells the user of a watch when its node has no leader. The watch then shows nothing new, as if nothing had changed.</summary>
internal static class StaleWarning
{
    /// <summary>Two polls in a row must lack a leader, so that an election causes no warning.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    /// <summary>Polls the node's status for as long as the watch runs.</summary>
    public static async Task During(Call call, Task watch)
    {
        const int pollsUntilWarning = 2;
        var pollsWithoutLeader = 0;
        while (await Task.WhenAny(watch, Task.Delay(PollInterval, TimeProvider.System)) != watch)
        {
            var asking = HasLeader(call);
            if (await Task.WhenAny(watch, asking) == watch || await asking is not { } hasLeader)
            {
                continue;
            }

            if (hasLeader && pollsWithoutLeader >= pollsUntilWarning)
            {
                Report.Note(call.Terminal, "the node has a leader again; the watch is current.");
            }

            pollsWithoutLeader = hasLeader ? 0 : pollsWithoutLeader + 1;
            if (pollsWithoutLeader == pollsUntilWarning)
            {
                Report.Note(call.Terminal, "the node has no leader, so this watch may be stale; 'pryvd status' shows why.");
            }
        }

        await watch;
    }

    /// <summary>Returns null if the daemon does not answer, which the watch reports itself.</summary>
    private static async Task<bool?> HasLeader(Call call)
    {
        try
        {
            return (await call.Once(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options))).Quorum;
        }
        catch (RpcException)
        {
            return null;
        }
    }
}
