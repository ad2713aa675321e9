using System.Globalization;
using Pryvd.Guard.Native;

namespace Pryvd.Guard;

/// <summary>
/// If the guard process dies for any reason, kills the process groups of all instances that may run only under a lease. A helper
/// shell does the killing, and receives the full list of groups after each change. PR_SET_PDEATHSIG is not used, because it does
/// not reach descendants.
/// </summary>
internal sealed class DeathWatch : IDisposable
{
    private const string Script = "k=; while read -r l; do k=$l; done; [ -z \"$k\" ] || kill -s KILL -- $k";

    private readonly SortedSet<int> _groups = [];
    private CleanupShell? _shell;

    /// <summary>The helper shell, or null while there is nothing to watch. It exits early only if it is killed.</summary>
    public ProcessHandle? Process => _shell?.Process;

    /// <summary>Starts the shell if it is not running.</summary>
    /// <exception cref="GuardException">The shell cannot be started.</exception>
    public void EnsureStarted() => _shell ??= Start();

    public void Add(int group)
    {
        _groups.Add(group);
        SendGroups();
    }

    /// <summary>
    /// Stops watching a process group. Must be called before the group's leader is reaped, because the group id can be reused
    /// afterwards.
    /// </summary>
    public void Remove(int group)
    {
        if (_groups.Remove(group))
        {
            SendGroups();
        }
    }

    /// <summary>Starts a new helper shell after the previous one was killed.</summary>
    public void Restart()
    {
        Process?.Reap();
        Dispose();
        EnsureStarted();
        SendGroups();
    }

    /// <summary>
    /// Makes the helper shell kill the remaining process groups. In an orderly shutdown, the guard process has already stopped
    /// them.
    /// </summary>
    public void Dispose()
    {
        _shell?.Dispose();
        _shell = null;
    }

    private static CleanupShell Start()
    {
        try
        {
            return CleanupShell.Start(Script, "pryvd-guard-death-watch");
        }
        catch (GuardException failure)
        {
            throw new GuardException(
                $"{failure.Message} Instances with automatic failover cannot start without this watchdog, which stops "
                    + "them if the guard process dies.",
                failure
            );
        }
    }

    private void SendGroups() =>
        _shell?.Write(string.Join(' ', _groups.Select(g => (-g).ToString(CultureInfo.InvariantCulture))));
}
