using Pryvd.Agent.Drivers;
using Pryvd.Guard.Containers;
using Pryvd.Guard.Native;
using Pryvd.Guard.Units;
using Pryvd.Model.Components;

namespace Pryvd.Tests.Agent.Drivers.Containers;

/// <summary>
/// Runs containers under a real guard and a real engine. The lab's folder is mounted at the same path inside them.
/// </summary>
public sealed class ContainerLab(ContainerEngine engine, string image) : GuardLab
{
    protected override Driver Kind => Model.Components.Driver.Container;

    public override int ShortLeaseMs => 10_000;

    public string NameOf(StartRequest request) => UnitNames.For(GuardFolder).Container(request.Instance);

    public override StartRequest Shell(string script, InstanceId? instance = null, long? leaseEnd = null) =>
        base.Shell($"cd {Folder} 2>/dev/null\n{script}", instance, leaseEnd) with
        {
            Environment = new Dictionary<string, string> { ["OUT"] = Folder },
            Container = new ContainerRequest("", "", [])
            {
                Engine = engine.Socket,
                Image = image,
                Mounts = [new ContainerMount(Folder, Folder)],
            },
        };

    /// <summary>Returns once the container is running or has already exited.</summary>
    public override async Task<DriverInstance> StartAsync(StartRequest request)
    {
        var started = await base.StartAsync(request);
        await Until("the container is started", async () => (started = (await FindAsync(request))!) is { IsStarting: false });
        if (started.End is { Cause: RunEndCause.NotStarted } end)
        {
            await Driver.ForgetAsync(request.Instance, request.Run, CancellationToken.None);
            throw new DriverException(end.Reason);
        }

        return started;
    }

    /// <summary>Translates the pid that the container wrote into the pid on the host.</summary>
    public override async Task<int> PidWritten(string name)
    {
        var (inside, found) = (await Written(name), 0);

        // Retry, because the environment of a process cannot be read during exec.
        await Until($"process {inside} of the container is found", () =>
            (
                found = ProcessTable
                    .WithVariable("OUT", new HashSet<string> { $"OUT={Folder}" })
                    .Select(process => process.Pid)
                    .FirstOrDefault(pid => PidInContainer(pid) == inside)
            ) != 0
        );
        return found;
    }

    protected override async Task EndAllAsync()
    {
        await base.EndAllAsync();
        await Until("no container is left", () => IsEmpty(new Engine(engine.Socket)));
    }

    private static bool IsEmpty(Engine engine)
    {
        var remaining = engine
            .Find("/containers/json?all=1")!
            .Value.EnumerateArray()
            .Select(container => container.GetProperty("Id").GetString())
            .ToList();
        foreach (var container in remaining)
        {
            try
            {
                engine.Delete($"/containers/{container}?force=1&v=1");
            }
            catch (EngineException)
            {
                // podman rejects the removal while the container is exiting or another container uses its network.
            }
        }

        return remaining.Count == 0;
    }

    private static string PidInContainer(int pid) =>
        File.ReadLines($"/proc/{pid}/status").Single(line => line.StartsWith("NSpid:", StringComparison.Ordinal)).Split('\t')[^1];
}
