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
    private readonly List<string> _story = [];
    private readonly FakeEngine _engine;
    private readonly Successor _successor;

    /// <summary>The name of the step that fails, such as "apply".</summary>
    private string _broken = "";

    public TakeOverTests()
    {
        _engine = new FakeEngine(Happens).Add("db", restart: "always").Add("web", needs: "db:service_healthy:false").Add("job", status: "exited");
        _successor = new Successor(Step);
        Folder.TryTake()!.Dispose();
    }

    private TakeOverFolder Folder => new(_data);

    private FilledHome Home => new(new AgentPaths(_data), "cluster", new InstanceId("wiki", 0));

    private TakeOver Subject => new(Folder, new ProjectEngine(_engine.Engine), Home, _successor, isLast => Step(isLast ? "copy the rest" : "copy"), _ => { });

    private TakeOverNote Note => new("wiki", "wiki", _engine.SocketPath, TakeOverStage.Copying, new ProjectEngine(_engine.Engine).Find("wiki").Containers);

    [Fact]
    public async Task The_project_runs_until_most_is_copied_and_the_instance_starts_when_all_is()
    {
        await Subject.RunAsync(Note, TimeProvider.System);

        Assert.Equal(["copy", "prepare", "apply", "stop web", "stop db", "copy the rest", "start", "healthy"], _story);
        Assert.Equal(["db exited no", "web exited no", "job exited no"], _engine.Containers);
        Assert.Null(HomeMarker.Read(Home.Folder)!.FilledBy);
        Assert.False(File.Exists(Folder.Note));
        Assert.Equal("wiki", Assert.Single(Folder.Taken()).Project);
    }

    [Theory]
    [InlineData("copy", "copy")]
    [InlineData("prepare", "copy, prepare")]
    [InlineData("apply", "copy, prepare, apply, remove")]
    [InlineData("stop db", "copy, prepare, apply, stop web, stop db, start db, start web, remove")]
    [InlineData("copy the rest", "copy, prepare, apply, stop web, stop db, copy the rest, start db, start web, remove")]
    [InlineData("start", "copy, prepare, apply, stop web, stop db, copy the rest, start, remove, start db, start web")]
    [InlineData("healthy", "copy, prepare, apply, stop web, stop db, copy the rest, start, healthy, remove, start db, start web")]
    public async Task After_a_failure_the_project_runs_as_before(string broken, string story)
    {
        (_broken, _engine.Refuses) = (broken, broken);

        await Assert.ThrowsAnyAsync<Exception>(() => Subject.RunAsync(Note, TimeProvider.System));

        Assert.Equal(story, string.Join(", ", _story));
        Assert.Equal(AsBefore, _engine.Containers);
        Assert.False(Directory.Exists(Home.Folder));
        Assert.False(File.Exists(Folder.Note));
    }

    [Theory]
    [InlineData(nameof(TakeOverStage.Copying), false, "", "")]
    [InlineData(nameof(TakeOverStage.Stopping), false, "", "stop db, start db, start web, remove")]
    [InlineData(nameof(TakeOverStage.Starting), false, "", "stop db, remove, start db, start web")]
    [InlineData(nameof(TakeOverStage.Starting), true, "healthy", "stop db, healthy, remove, start db, start web")]
    [InlineData(nameof(TakeOverStage.Starting), true, "", "stop db, healthy")]
    public async Task A_take_over_whose_process_died_is_brought_to_its_end(string stage, bool isOpen, string broken, string story)
    {
        var note = Note with { Stage = Enum.Parse<TakeOverStage>(stage) };
        Home.Begin(DateTimeOffset.UnixEpoch);
        note.Write(Folder.Note);
        if (note.Stage != TakeOverStage.Copying)
        {
            await new ProjectEngine(_engine.Engine).StopAsync(note.Containers);
            _story.Remove("stop web");
        }

        if (isOpen)
        {
            Home.Open();
        }

        Assert.True(Folder.IsLeft());
        _broken = broken;
        var ending = Subject.EndAsync(TakeOverNote.Read(Folder.Note));
        await (broken.Length > 0 ? Assert.ThrowsAsync<IOException>(() => ending) : ending);

        Assert.Equal(story, string.Join(", ", _story));
        Assert.Equal(story.EndsWith("healthy", StringComparison.Ordinal) ? ["db exited no", "web exited no", "job exited no"] : AsBefore, _engine.Containers);
        Assert.False(Folder.IsLeft());
    }

    /// <summary>The next daemon removes the component from the cluster. The project runs in the meantime.</summary>
    [Fact]
    public async Task The_project_comes_back_without_a_daemon()
    {
        (_broken, _successor.HasDaemon) = ("healthy", false);
        await Assert.ThrowsAsync<IOException>(() => Subject.RunAsync(Note, TimeProvider.System));
        Assert.Equal(AsBefore, _engine.Containers);
        Assert.NotNull(HomeMarker.Read(Home.Folder)!.FilledBy);

        _story.Clear();
        _successor.HasDaemon = true;
        await Subject.EndAsync(TakeOverNote.Read(Folder.Note));
        Assert.Equal(["remove"], _story);
        Assert.Equal(AsBefore, _engine.Containers);
        Assert.False(Directory.Exists(Home.Folder));
        Assert.False(Folder.IsLeft());
    }

    [Fact]
    public async Task Nothing_begins_where_the_instance_has_data_already()
    {
        Directory.CreateDirectory(Home.Folder);

        await Assert.ThrowsAsync<IOException>(() => Subject.RunAsync(Note, TimeProvider.System));

        Assert.Empty(_story);
        Assert.True(Directory.Exists(Home.Folder));
    }

    [Fact]
    public void Nobody_ends_a_take_over_that_is_under_way()
    {
        Note.Write(Folder.Note);
        using var own = Folder.TryTake();

        Assert.False(Folder.IsLeft());
    }

    /// <summary>podman-compose creates dependencies before the containers that need them.</summary>
    [Fact]
    public void Containers_without_written_needs_start_in_the_order_in_which_they_were_made()
    {
        using var engine = new FakeEngine(_ => { }).Add("db", needs: null).Add("web", needs: null).Add("proxy", needs: null);

        Assert.Equal([0, 1, 2], new ProjectEngine(engine.Engine).Find("wiki").Containers.Select(container => container.Wave));
    }

    public void Dispose()
    {
        _engine.Dispose();
        Directory.Delete(_data, recursive: true);
    }

    private void Happens(string what)
    {
        lock (_story)
        {
            _story.Add(what);
        }
    }

    private Task Step(string what)
    {
        Happens(what);
        return what == _broken ? Task.FromException(new IOException(what)) : Task.CompletedTask;
    }

    private sealed class Successor(Func<string, Task> step) : ISuccessor
    {
        public Task PrepareAsync() => step("prepare");

        public Task ApplyAsync() => step("apply");

        public Task StartAsync() => step("start");

        public Task UntilHealthyAsync() => step("healthy");

        /// <summary>Whether a daemon is running to forward requests to the cluster.</summary>
        public bool HasDaemon { get; set; } = true;

        public async Task<bool> RemoveAsync()
        {
            await step("remove");
            return HasDaemon;
        }
    }
}
