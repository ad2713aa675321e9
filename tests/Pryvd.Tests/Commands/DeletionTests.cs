using Pryv.Internal.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Tests.Commands;

/// <summary>R16: a deleted component can be restored until its retention period expires or it is purged.</summary>
public sealed class DeletionTests
{
    private const long HourMs = 3_600_000;
    private const long WeekMs = 7 * 24 * HourMs;

    private readonly MemoryRecords _records = MakeRunning.Cluster().Raised();

    private ComponentTables Running => _records.State.Running;

    [Fact]
    public void What_was_deleted_comes_back_as_its_last_version_and_goes_on_counting()
    {
        Put(1);
        Put(2);
        Assert.Equal("ok", _records.Apply(MakeRunning.Change("core", stopped: true)).Code);
        Delete("expires");
        Assert.False(Running.Components.ContainsKey("core"));
        Assert.Equal((LeftData.Expires, _records.State.TimeMs + WeekMs), (Running.Deleted["core"].LeftData, Running.Deleted["core"].EndsMs));
        RequireSameOnDisk();

        Back();
        var back = Running.Components["core"];
        Assert.Equal((3, 2, true, 0), (back.Version, back.Spec.Count, back.Stopped, back.EmptyFrom));
        Assert.Equal([1, 2, 3], Running.Versions.Of("core").Select(item => item.Version));
        Assert.Empty(Running.Deleted);
    }

    [Fact]
    public void What_is_still_being_deleted_is_taken_back_at_once()
    {
        Put(1);
        Assert.Equal("ok", _records.Apply(MakeRunning.Decide(MakeRunning.Decision(_records, "place", "core", 0, "n1"))).Code);
        Delete("expires");
        Assert.True(Running.Components["core"].Deleting);
        Assert.NotEqual("ok", _records.Apply(MakeRunning.Put(MakeRunning.Spec("core"))).Code);

        Back();
        Assert.Equal((false, 2, LeftData.Stays), (Running.Components["core"].Deleting, Running.Components["core"].Version, Running.Components["core"].LeftData));
        Assert.Equal(1, Running.Assignments.Count);
    }

    /// <summary>A node that returns later uses that marker to decide which of its data to delete.</summary>
    [Fact]
    public void What_is_purged_is_forgotten_but_for_the_moment_up_to_which_data_is_none()
    {
        Put(1);
        Delete("expires");
        Assert.Equal("conflict", _records.Apply(Command("purged", ifVersion: 7)).Code);
        Delete("purged");
        var purged = Running.Deleted["core"];
        Assert.Equal((LeftData.Purged, 0), (purged.LeftData, purged.EndsMs));
        Assert.Empty(Running.Versions.Of("core"));
        RequireSameOnDisk();

        Put(1);
        Assert.Equal((2, purged.EmptyFrom), (Running.Components["core"].Version, Running.EmptyFrom("core")));
        Delete("expires");
        Assert.Equal((LeftData.Expires, purged.EmptyFrom), (Running.Deleted["core"].LeftData, Running.EmptyFrom("core")));
        RequireSameOnDisk();
    }

    /// <summary>Clients of version 0.3 were promised that no data is deleted.</summary>
    [Fact]
    public void Who_says_nothing_of_the_data_leaves_it_for_good()
    {
        Put(1);
        Assert.Equal("ok", _records.Apply(MakeRunning.Delete("core")).Code);
        Assert.Equal((LeftData.Stays, 0, 0), (Running.Deleted["core"].LeftData, Running.Deleted["core"].EndsMs, Running.EmptyFrom("core")));
    }

    /// <summary>
    /// An operator who returns from vacation must still find a component deleted before it, even if the machines were off. A
    /// wrong time server must not expire anything either.
    /// </summary>
    [Fact]
    public void Its_time_goes_on_only_while_the_cluster_runs()
    {
        Put(1);
        Delete("expires");
        Pass(HourMs);
        Pass(2 * WeekMs);
        Assert.Equal(WeekMs - HourMs, Running.Deleted["core"].EndsMs - _records.State.TimeMs);
        RequireSameOnDisk();

        Assert.Equal("ok", _records.Apply(Make.Envelope(envelope => envelope.SetTimeBack = new SetTimeBack { TimeMs = _records.State.TimeMs - WeekMs })).Code);
        Assert.Equal(WeekMs - HourMs, Running.Deleted["core"].EndsMs - _records.State.TimeMs);
    }

    /// <summary>The first command after downtime may be a client's retry.</summary>
    [Fact]
    public void No_time_passes_with_a_request_that_is_repeated()
    {
        Put(1);
        var asked = Command("expires").With(Make.RequestId(1), _records.Applied.Value);
        Assert.Equal("ok", _records.Apply(asked).Code);
        var before = _records.State.TimeMs;
        Assert.Equal("ok", _records.Apply(asked.Clone().At(before + (2 * WeekMs))).Code);
        Pass(before + (2 * WeekMs) + 1 - _records.State.TimeMs);
        Assert.Equal(WeekMs, Running.Deleted["core"].EndsMs - _records.State.TimeMs);
    }

    /// <summary>The recovered state may predate the restore of the component, whose current data would then be deleted.</summary>
    [Fact]
    public void Nothing_ends_by_itself_that_a_recovered_state_has_as_deleted()
    {
        Put(1);
        Delete("expires");
        Assert.Equal("ok", _records.Apply(Make.Envelope(envelope => envelope.BeginEpoch = new BeginEpoch { Epoch = 2 })).Code);
        Assert.Equal((LeftData.Stays, 0), (Running.Deleted["core"].LeftData, Running.Deleted["core"].EndsMs));
        Back();
    }

    private void Pass(long byMs) => Assert.Equal("ok", _records.Apply(Make.Envelope(envelope => envelope.PassTime = new PassTime()).At(_records.State.TimeMs + byMs)).Code);

    private void Put(int count) => Assert.Equal("ok", _records.Apply(MakeRunning.Put(MakeRunning.Spec("core", count))).Code);

    private void Delete(string data) => Assert.Equal("ok", _records.Apply(Command(data)).Code);

    private static CommandEnvelope Command(string data, long? ifVersion = null)
    {
        var envelope = MakeRunning.Delete("core", ifVersion);
        envelope.DeleteComponent.Data = data;
        return envelope;
    }

    private void Back()
    {
        var envelope = MakeRunning.Put("core", Running.Versions.Of("core")[^1].SpecJson);
        envelope.PutComponent.Writes[0].Returns = true;
        Assert.Equal("ok", _records.Apply(envelope).Code);
    }

    private void RequireSameOnDisk()
    {
        Assert.All(Running.Deleted.Values, item => Assert.Equal(item, DeletedComponentRow.Read(item.Name, System.Text.Encoding.UTF8.GetString(DeletedComponentRow.Write(item)))));
        Assert.All(Running.Components.Values, item => Assert.Equal(item.EmptyFrom, ComponentRow.Read(item.Name, System.Text.Encoding.UTF8.GetString(ComponentRow.Write(item))).EmptyFrom));
    }
}
