using Microsoft.Extensions.Logging;
using Pryvd.Hosting;
using Pryvd.Model;

namespace Pryvd.Sessions;

/// <summary>
/// Stores the cluster time at which this member last knew of a leader, so that a power failure of the whole cluster can be
/// reported afterwards. The Raft log cannot provide this time, because its last entry may be hours old. The time is the
/// modification time of an empty file, which needs no flush and cannot be written in part.
/// </summary>
internal static class LastLeaderFile
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(15);

    /// <summary>Returns null if the time was never written.</summary>
    public static long? Read(DataFolder folder, ClusterState state)
    {
        var file = new FileInfo(folder.LastLeaderPath);
        if (!file.Exists)
        {
            return null;
        }

        return Math.Max(new DateTimeOffset(file.LastWriteTimeUtc).ToUnixTimeMilliseconds(), state.TimeMs);
    }

    public static PeriodicTask Periodic(MemberSession session) =>
        new("recording the last contact with a leader", Interval, () => Update(session)) { DelaysFirstRun = true };

    private static void Update(MemberSession session)
    {
        if (session.LeaderSilence is not { } silence || silence > Interval)
        {
            return;
        }

        try
        {
            var path = session.Context.Folder.LastLeaderPath;
            if (!File.Exists(path))
            {
                new FileStream(path, PrivateFile.WriteOptions(FileMode.CreateNew)).Dispose();
            }

            File.SetLastWriteTimeUtc(path, (session.Time.Now - silence).UtcDateTime);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // A full or failing disk has its own alert.
            session.Context.Logger.LogDebug("Could not record the last contact with a leader: {Reason}", failure.Message);
        }
    }
}
