using Pryvd.Agent.Core;
using Pryvd.Agent.Data;
using Pryvd.Model.Components;
using Pryvd.Operations.Work;

namespace Pryvd.Tests.Operations;

/// <summary>
/// Tests the steps of a take-over. Any failure restores the project, and the project and the instance never run at the same time.
/// </summary>
public sealed class TakeOverTests : IDisposable
{
    private static readonly string[] AsBefore = ["db running always", "web running no", "job exited no"];

    private readonly string _data = Directory.CreateTempSubdirectory("pryvd-take-over-").FullName;
    private readonly List<string> _steps = [];
    private readonly FakeEngine _engine;
    private readonly Successor _successor;

    /// <summary>The name of the step that fails, such as "apply".</summary>
    private string _broken = "";

    public TakeOverTests()
    {
        _engine = new FakeEngine(Record)
            .Add("db", restart: "always")
            .Add("web", needs: "db:service_healthy:false")
            .Add("job", status: "exited");
        _successor = new Successor(Step);
        Folder.TryLock()!.Dispose();
    }

    private TakeOverFolder Folder => new(_data);

    private TakeOverHome Home => new(new AgentPaths(_data), "cluster", new InstanceId("wiki", 0));

    private TakeOver Subject =>
        new(
            Folder,
            new ProjectEngine(_engine.Engine),
            Home,
            _successor,
            isLast => Step(isLast ? "copy the rest" : "copy"),
            _ => { }
        );

    private TakeOverJournal Journal =>
        new("wiki", "wiki", _engine.SocketPath, TakeOverStage.Copying, new ProjectEngine(_engine.Engine).Find("wiki").Containers);

    [Fact]
    public async Task The_project_runs_until_most_is_copied_and_the_instance_starts_when_all_is()
    {
        await Subject.RunAsync(Journal, TimeProvider.System);

        Assert.Equal(["copy", "prepare", "apply", "stop web", "stop db", "copy the rest", "start", "healthy"], _steps);
        Assert.Equal(["db exited no", "web exited no", "job exited no"], _engine.Containers);
        Assert.Null(HomeMarker.Read(Home.Folder)!.FilledBy);
        Assert.False(File.Exists(Folder.Journal));
        Assert.Equal("wiki", Assert.Single(Folder.ListCompleted()).Project);
    }

    [Theory]
    [InlineData("copy", "copy")]
    [InlineData("prepare", "copy, prepare")]
    [InlineData("apply", "copy, prepare, apply, remove")]
    [InlineData("stop db", "copy, prepare, apply, stop web, stop db, start db, start web, remove")]
    [InlineData("copy the rest", "copy, prepare, apply, stop web, stop db, copy the rest, start db, start web, remove")]
    [InlineData("start", "copy, prepare, apply, stop web, stop db, copy the rest, start, remove, start db, start web")]
    [InlineData("healthy", "copy, prepare, apply, stop web, stop db, copy the rest, start, healthy, remove, start db, start web")]
    public async Task After_a_failure_the_project_runs_as_before(string broken, string steps)
    {
        (_broken, _engine.FailNext) = (broken, broken);

        await Assert.ThrowsAnyAsync<Exception>(() => Subject.RunAsync(Journal, TimeProvider.System));

        Assert.Equal(steps, string.Join(", ", _steps));
        Assert.Equal(AsBefore, _engine.Containers);
        Assert.False(Directory.Exists(Home.Folder));
        Assert.False(File.Exists(Folder.Journal));
    }

    [Theory]
    [InlineData(nameof(TakeOverStage.Copying), false, "", "")]
    [InlineData(nameof(TakeOverStage.Stopping), false, "", "stop db, start db, start web, remove")]
    [InlineData(nameof(TakeOverStage.Starting), false, "", "stop db, remove, start db, start web")]
    [InlineData(nameof(TakeOverStage.Starting), true, "healthy", "stop db, healthy, remove, start db, start web")]
    [InlineData(nameof(TakeOverStage.Starting), true, "", "stop db, healthy")]
    public async Task A_take_over_whose_process_died_is_completed_or_rolled_back(
        string stage,
        bool isOpen,
        string broken,
        string steps
    )
    {
        var journal = Journal with { Stage = Enum.Parse<TakeOverStage>(stage) };
        Home.Create(DateTimeOffset.UnixEpoch);
        journal.Write(Folder.Journal);
        if (journal.Stage != TakeOverStage.Copying)
        {
            await new ProjectEngine(_engine.Engine).StopAsync(journal.Containers);
            _steps.Remove("stop web");
        }

        if (isOpen)
        {
            Home.Open();
        }

        Assert.True(Folder.IsAbandoned());
        _broken = broken;
        var ending = Subject.RecoverAsync(TakeOverJournal.Read(Folder.Journal));
        await (broken.Length > 0 ? Assert.ThrowsAsync<IOException>(() => ending) : ending);

        Assert.Equal(steps, string.Join(", ", _steps));
        Assert.Equal(
            steps.EndsWith("healthy", StringComparison.Ordinal) ? ["db exited no", "web exited no", "job exited no"] : AsBefore,
            _engine.Containers
        );
        Assert.False(Folder.IsAbandoned());
    }

    /// <summary>The next daemon removes the component from the cluster. The project runs in the meantime.</summary>
    [Fact]
    public async Task The_project_comes_back_without_a_daemon()
    {
        (_broken, _successor.HasDaemon) = ("healthy", false);
        await Assert.ThrowsAsync<IOException>(() => Subject.RunAsync(Journal, TimeProvider.System));
        Assert.Equal(AsBefore, _engine.Containers);
        Assert.NotNull(HomeMarker.Read(Home.Folder)!.FilledBy);

        _steps.Clear();
        _successor.HasDaemon = true;
        await Subject.RecoverAsync(TakeOverJournal.Read(Folder.Journal));
        Assert.Equal(["remove"], _steps);
        Assert.Equal(AsBefore, _engine.Containers);
        Assert.False(Directory.Exists(Home.Folder));
        Assert.False(Folder.IsAbandoned());
    }

    [Fact]
    public async Task A_take_over_does_not_start_if_the_instance_already_has_data()
    {
        Directory.CreateDirectory(Home.Folder);

        await Assert.ThrowsAsync<IOException>(() => Subject.RunAsync(Journal, TimeProvider.System));

        Assert.Empty(_steps);
        Assert.True(Directory.Exists(Home.Folder));
    }

    [Fact]
    public void A_running_take_over_is_not_treated_as_abandoned()
    {
        Journal.Write(Folder.Journal);
        using var own = Folder.TryLock();

        Assert.False(Folder.IsAbandoned());
    }

    /// <summary>podman-compose creates dependencies before the containers that need them.</summary>
    [Fact]
    public void Containers_without_declared_dependencies_start_in_creation_order()
    {
        using var engine = new FakeEngine(_ => { }).Add("db", needs: null).Add("web", needs: null).Add("proxy", needs: null);

        Assert.Equal([0, 1, 2], new ProjectEngine(engine.Engine).Find("wiki").Containers.Select(container => container.Wave));
    }

    public void Dispose()
    {
        _engine.Dispose();
        Directory.Delete(_data, recursive: true);
    }

    private void Record(string what)
    {
        lock (_steps)
        {
            _steps.Add(what);
        }
    }

    private Task Step(string what)
    {
        Record(what);
        return what == _broken ? Task.FromException(new IOException(what)) : Task.CompletedTask;
    }

    private sealed class Successor(Func<string, Task> step) : ISuccessor
    {
        public Task PrepareAsync() => step("prepare");

        public Task ApplyAsync() => step("apply");

        public Task StartAsync() => step("start");

        public Task WaitUntilHealthyAsync() => step("healthy");

        /// <summary>Whether a daemon is running to forward requests to the cluster.</summary>
        public bool HasDaemon { get; set; } = true;

        public async Task<bool> RemoveAsync()
        {
            await step("remove");
            return HasDaemon;
        }
    }
}
