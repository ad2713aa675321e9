using Pryvd.Agent.Drivers;
using Pryvd.Guard;
using Pryvd.Guard.Native;

namespace Pryvd.Tests.Agent.Drivers;

/// <summary>Runs processes under a real guard.</summary>
public class GuardLab : DriverLab
{
    private GuardDriver _driver;

    public GuardLab() => _driver = NewDriver();

    public static string Executable => Path.Combine(AppContext.BaseDirectory, "pryvd");

    public override IDriver Driver => _driver;

    internal GuardFolder GuardFolder => GuardFolder.In(Folder);

    /// <summary>The guard's pid, or 0 if no guard is running.</summary>
    public int GuardPid => int.TryParse(GuardFolder.LockHolderPid(), out var pid) && IsAlive(pid) ? pid : 0;

    public string GuardLog => File.Exists(GuardFolder.LogPath) ? File.ReadAllText(GuardFolder.LogPath) : "";

    public override string[] Output(StartRequest request)
    {
        var path = Path.Combine(request.LogFolder, "current.log");
        return File.Exists(path) ? [.. File.ReadAllLines(path).Select(line => line.Split(' ', 3)[2])] : [];
    }

    public override async Task RestartDaemonAsync()
    {
        await _driver.DisposeAsync();
        _driver = NewDriver();
    }

    public override async Task EndDaemonAsync() => await _driver.DisposeAsync();

    /// <summary>Sends SIGKILL to the guard and waits until it has exited.</summary>
    public async Task KillGuardAsync()
    {
        var pid = GuardPid;
        Signal(pid, PosixSignals.Kill);
        await Until("the guard is gone", () => !IsAlive(pid));
    }

    internal GuardDriver NewDriver() => new(Folder, [Executable]);

    protected override async Task EndAllAsync()
    {
        await _driver.DisposeAsync();
        if (GuardPid is var guard and > 0)
        {
            Signal(guard, PosixSignals.Kill);
            await Until("the guard is gone", () => !IsAlive(guard));
        }

        if (!Directory.Exists(GuardFolder.Path))
        {
            return;
        }

        var guardId = GuardFolder.GetOrCreateMarker();
        foreach (var key in GuardFolder.RunFiles().Select(f => RunKey.Parse(Path.GetFileName(f))!))
        {
            foreach (
                var (pid, _) in ProcessTable.WithVariable(
                    Runs.MarkerVariable,
                    new HashSet<string> { $"{Runs.MarkerVariable}={guardId}.{key.FileName}" }
                )
            )
            {
                _ = Sys.Kill(pid, PosixSignals.Kill);
            }
        }
    }
}
