using Pryvd.Agent.Core;
using Pryvd.Guard;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Mirror;
using Pryvd.Mirror.Fuse;

namespace Pryvd.Agent.Drivers;

/// <summary>
/// Finds and kills the processes of one node on a machine that it shares with others. The guard, the instances and the mirror
/// detach from the daemon, so they are recognized by their arguments and their environment.
/// </summary>
internal sealed class NodeProcesses(string dataDir)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private readonly AgentPaths _paths = new(Path.TrimEndingDirectorySeparator(Path.GetFullPath(dataDir)));

    public bool AreRunning => FindAll().Count > 0;

    /// <exception cref="IOException">A process or a mount remains.</exception>
    public Task KillAllAsync() => KillAsync(FindAll);

    /// <inheritdoc cref="KillAllAsync"/>
    public Task KillMirrorsAsync() => KillAsync(() => [.. ProcessTable.Pids().Where(pid => IsMirror(ArgumentsOf(pid)))]);

    private static string[] ArgumentsOf(int pid)
    {
        try
        {
            return File.ReadAllText($"/proc/{pid}/cmdline").Split('\0');
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    private async Task KillAsync(Func<HashSet<int>> find)
    {
        var deadline = Deadline.In(Timeout);

        // An exiting process loses its arguments before it closes its files, so killed processes are awaited by their start time.
        var killed = new HashSet<(int Pid, long StartTicks)>();
        for (var found = find(); found.Count > 0 || killed.Count > 0; found = find())
        {
            if (deadline.IsExpired)
            {
                throw new IOException($"Some processes of {dataDir} could not be killed.");
            }

            foreach (var pid in found)
            {
                killed.Add((pid, ProcessTable.Find(pid)?.StartTicks ?? 0));
                _ = Sys.Kill(pid, PosixSignals.Kill);
            }

            await Task.Delay(PollInterval, TimeProvider.System);
            killed.RemoveWhere(process => ProcessTable.Find(process.Pid)?.StartTicks != process.StartTicks);
        }

        RemoveDeadMounts();
    }

    private void RemoveDeadMounts()
    {
        var mounts = MountTable.Read();
        var homes = $"{MountTable.RealPath(_paths.Homes)}/";
        foreach (var mirror in mounts.Points.Except(mounts.ForeignPoints))
        {
            if (mirror.StartsWith(homes, StringComparison.Ordinal))
            {
                FuseMount.RemoveDead(mirror);
            }
        }
    }

    private HashSet<int> FindAll()
    {
        var processes = ProcessTable.All().Where(process => process.Pid != Environment.ProcessId).ToList();
        var found = processes
            .Select(process => process.Pid)
            .Where(pid => ArgumentsOf(pid) is var arguments && (UsesDataDir(arguments) || IsMirror(arguments)))
            .Concat(FindInstances())
            .ToHashSet();
        var children = processes.ToLookup(process => process.Stat.Parent, process => process.Pid);
        var parents = new Queue<int>(found);
        while (parents.TryDequeue(out var parent))
        {
            foreach (var child in children[parent].Where(found.Add))
            {
                parents.Enqueue(child);
            }
        }

        return found;
    }

    /// <summary>Containers and units are no descendants of the guard, but they have its marker.</summary>
    private IEnumerable<int> FindInstances()
    {
        var guard = GuardFolder.In(dataDir);
        if (!File.Exists(guard.AddressPath))
        {
            return [];
        }

        var prefix = $"{Runs.MarkerVariable}={guard.GetOrCreateMarker()}.";
        return ProcessTable
            .WithVariable(Runs.MarkerVariable, line => line.StartsWith(prefix, StringComparison.Ordinal))
            .Select(process => process.Pid);
    }

    private bool UsesDataDir(string[] arguments) =>
        arguments.Zip(arguments.Skip(1)).Contains((GuardOptions.DataDirFlag, _paths.Data));

    private bool IsMirror(string[] arguments) =>
        arguments.Contains(MirrorProgram.Verb)
        && arguments.Any(argument => argument.StartsWith($"{_paths.Data}/", StringComparison.Ordinal));
}
