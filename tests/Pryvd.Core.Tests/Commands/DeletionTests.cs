using Pryv.Internal.V1;
using Pryvd.Model.Components;
using Pryvd.Model.Rows;

namespace Pryvd.Tests.Commands;

/// <summary>R16: a deleted component can be restored until its retention period expires or it is purged.</summary>
public sealed class DeletionTests
{
    private const long HourMs = 3_600_000;
    private const long WeekMs = 7 * 24 * HourMs;

    private readonly MemoryRecords _records = ComponentCommandBuilder.Cluster().WithLatestVersion();

    private ComponentTables Running => _records.State.Running;

    [Fact]
    public void A_deleted_component_is_restored_with_its_last_spec_and_continues_its_version_numbers()
    {
        Put(1);
        Put(2);
        Assert.Equal("ok", _records.Apply(ComponentCommandBuilder.Change("core", stopped: true)).Code);
        Delete("expires");
        Assert.False(Running.Components.ContainsKey("core"));
        Assert.Equal(
            (DataRetention.Expires, _records.State.TimeMs + WeekMs),
            (Running.Deleted["core"].DataRetention, Running.Deleted["core"].ExpiresMs)
        );
        RequireSameOnDisk();

        Restore();
        var restored = Running.Components["core"];
        Assert.Equal((3, 2, true, 0), (restored.Version, restored.Spec.Count, restored.Stopped, restored.EmptyFrom));
        Assert.Equal([1, 2, 3], Running.Versions.ForComponent("core").Select(item => item.Version));
        Assert.Empty(Running.Deleted);
    }

    [Fact]
    public void A_deletion_in_progress_is_undone_at_once()
    {
        Put(1);
        Assert.Equal(
            "ok",
            _records
                .Apply(ComponentCommandBuilder.Decide(ComponentCommandBuilder.Decision(_records, "place", "core", 0, "n1")))
                .Code
        );
        Delete("expires");
        Assert.True(Running.Components["core"].Deleting);
        Assert.NotEqual("ok", _records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core"))).Code);

        Restore();
        Assert.Equal(
            (false, 2, DataRetention.Stays),
            (Running.Components["core"].Deleting, Running.Components["core"].Version, Running.Components["core"].DataRetention)
        );
        Assert.Equal(1, Running.Assignments.Count);
    }

    /// <summary>A node that returns later uses that marker to decide which of its data to delete.</summary>
    [Fact]
    public void A_purge_keeps_only_the_marker_before_which_data_is_invalid()
    {
        Put(1);
        Delete("expires");
        Assert.Equal("conflict", _records.Apply(Command("purged", ifVersion: 7)).Code);
        Delete("purged");
        var purged = Running.Deleted["core"];
        Assert.Equal((DataRetention.Purged, 0), (purged.DataRetention, purged.ExpiresMs));
        Assert.Empty(Running.Versions.ForComponent("core"));
        RequireSameOnDisk();

        Put(1);
        Assert.Equal((2, purged.EmptyFrom), (Running.Components["core"].Version, Running.EmptyFrom("core")));
        Delete("expires");
        Assert.Equal(
            (DataRetention.Expires, purged.EmptyFrom),
            (Running.Deleted["core"].DataRetention, Running.EmptyFrom("core"))
        );
        RequireSameOnDisk();
    }

    [Fact]
    public void A_purge_that_keeps_copies_spares_only_what_no_other_purge_has_deleted()
    {
        var sparing = Command("purged");
        sparing.DeleteComponent.KeepsCopies = true;
        Put(1);
        Assert.Equal("conflict", _records.Apply(sparing).Code);
        Delete("purged");
        var purgedAt = Running.EmptyFrom("core");

        for (var round = 0; round < 2; round++)
        {
            Put(1);
            RequireSameOnDisk();
            Delete("expires");
            sparing = Command("purged");
            sparing.DeleteComponent.KeepsCopies = true;
            Assert.Equal("ok", _records.Apply(sparing).Code);
            Assert.Equal(purgedAt, Running.SparedFrom("core"));
            RequireSameOnDisk();
        }

        Delete("purged");
        Assert.Equal(0, Running.SparedFrom("core"));
    }

    /// <summary>Clients of version 0.3 were promised that no data is deleted.</summary>
    [Fact]
    public void A_delete_without_a_data_option_keeps_the_data_permanently()
    {
        Put(1);
        Assert.Equal("ok", _records.Apply(ComponentCommandBuilder.Delete("core")).Code);
        Assert.Equal(
            (DataRetention.Stays, 0, 0),
            (Running.Deleted["core"].DataRetention, Running.Deleted["core"].ExpiresMs, Running.EmptyFrom("core"))
        );
    }

    /// <summary>
    /// An operator who returns from vacation must still find a component deleted before it, even if the machines were off. A
    /// wrong time server must not expire anything either.
    /// </summary>
    [Fact]
    public void The_retention_period_elapses_only_while_the_cluster_runs()
    {
        Put(1);
        Delete("expires");
        AdvanceTime(HourMs);
        AdvanceTime(2 * WeekMs);
        Assert.Equal(WeekMs - HourMs, Running.Deleted["core"].ExpiresMs - _records.State.TimeMs);
        RequireSameOnDisk();

        Assert.Equal(
            "ok",
            _records
                .Apply(
                    Make.Envelope(envelope => envelope.SetTimeBack = new SetTimeBack { TimeMs = _records.State.TimeMs - WeekMs })
                )
                .Code
        );
        Assert.Equal(WeekMs - HourMs, Running.Deleted["core"].ExpiresMs - _records.State.TimeMs);
    }

    /// <summary>The first command after downtime may be a client's retry.</summary>
    [Fact]
    public void A_retried_request_does_not_consume_the_retention_period()
    {
        Put(1);
        var request = Command("expires").With(Make.RequestId(1), _records.Applied.Value);
        Assert.Equal("ok", _records.Apply(request).Code);
        var before = _records.State.TimeMs;
        Assert.Equal("ok", _records.Apply(request.Clone().At(before + (2 * WeekMs))).Code);
        AdvanceTime(before + (2 * WeekMs) + 1 - _records.State.TimeMs);
        Assert.Equal(WeekMs, Running.Deleted["core"].ExpiresMs - _records.State.TimeMs);
    }

    /// <summary>The recovered state may predate the restore of the component, whose current data would then be deleted.</summary>
    [Fact]
    public void Deleted_components_in_a_recovered_state_do_not_expire()
    {
        Put(1);
        Delete("expires");
        Assert.Equal("ok", _records.Apply(Make.Envelope(envelope => envelope.BeginEpoch = new BeginEpoch { Epoch = 2 })).Code);
        Assert.Equal((DataRetention.Stays, 0), (Running.Deleted["core"].DataRetention, Running.Deleted["core"].ExpiresMs));
        Restore();
    }

    [Theory]
    [InlineData(true, "purged", "")]
    [InlineData(true, "expires", "PASSWORD compose.project plain")]
    [InlineData(false, "purged", "")]
    public void Only_a_purge_deletes_the_variables_of_a_component(bool isProject, string data, string remaining)
    {
        const string scope = "component/core";
        var variables = Make.Set(scope, "plain", "1");
        variables.SetVars.Writes.Add(
            new VarWrite
            {
                Scope = scope,
                Key = "PASSWORD",
                Sealed = Make.Hash(1),
            }
        );
        if (isProject)
        {
            variables.SetVars.Writes.Add(Make.Write(scope, "compose.project", "{}"));
        }

        Assert.Equal("ok", _records.Apply(variables).Code);
        Put(1);

        Delete(data);

        var keys = _records.State.Vars.InScope(Pryvd.Model.VarScope.ForComponent("core")).Select(item => item.Name.Key);
        Assert.Equal(remaining, string.Join(' ', keys.Order(StringComparer.Ordinal)));
    }

    private void AdvanceTime(long byMs) =>
        Assert.Equal(
            "ok",
            _records.Apply(Make.Envelope(envelope => envelope.PassTime = new PassTime()).At(_records.State.TimeMs + byMs)).Code
        );

    private void Put(int count) =>
        Assert.Equal("ok", _records.Apply(ComponentCommandBuilder.Put(ComponentCommandBuilder.Spec("core", count))).Code);

    private void Delete(string data) => Assert.Equal("ok", _records.Apply(Command(data)).Code);

    private static CommandEnvelope Command(string data, long? ifVersion = null)
    {
        var envelope = ComponentCommandBuilder.Delete("core", ifVersion);
        envelope.DeleteComponent.Data = data;
        return envelope;
    }

    private void Restore()
    {
        var envelope = ComponentCommandBuilder.Put("core", Running.Versions.ForComponent("core")[^1].SpecJson);
        envelope.PutComponent.Writes[0].Returns = true;
        Assert.Equal("ok", _records.Apply(envelope).Code);
    }

    private void RequireSameOnDisk()
    {
        Assert.All(Running.Deleted.Values, item =>
            Assert.Equal(
                item,
                DeletedComponentRow.Read(item.Name, System.Text.Encoding.UTF8.GetString(DeletedComponentRow.Write(item)))
            )
        );
        Assert.All(Running.Components.Values, item =>
            Assert.Equal(
                item.EmptyFrom,
                ComponentRow.Read(item.Name, System.Text.Encoding.UTF8.GetString(ComponentRow.Write(item))).EmptyFrom
            )
        );
    }
}
