using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Core;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Artifacts;

/// <summary>
/// An unpacked version is kept while a rollback may need it, so that the rollback takes no longer than a restart.
/// </summary>
public sealed class VersionFoldersTests : IDisposable
{
    private static readonly VersionKey First = new("core", 1, "aaaa");
    private static readonly VersionKey Second = new("core", 2, "bbbb");

    /// <summary>The version that a rollback to the first version creates: a new number with the same content.</summary>
    private static readonly VersionKey Third = new("core", 3, "aaaa");

    private readonly TemporaryFolder _folder = new();
    private readonly VersionFolders _folders;

    public VersionFoldersTests()
    {
        _folders = new VersionFolders(Paths) { ShortRetention = TimeSpan.Zero };
        Install(First);
        Install(Second);
    }

    private AgentPaths Paths => new(_folder.Path);

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_version_that_is_rolled_back_to_is_available_immediately_also_under_its_old_path()
    {
        Need([Second], []);
        CleanUp(VersionRetention.UntilSettled);

        Assert.True(_folders.Acquire(Third));
        _folders.Release(Third);
        Need([Third], []);
        CleanUp(VersionRetention.None);
        Assert.Equal(
            ("aaaa", "aaaa"),
            (File.ReadAllText($"{Paths.Version(Third)}/what"), File.ReadAllText($"{Paths.Version(First)}/what"))
        );
        Assert.False(Directory.Exists(Paths.Version(Second)));

        Need([], []);
        CleanUp(VersionRetention.None);
        CleanUp(VersionRetention.None);
        Assert.Empty(Directory.GetFileSystemEntries(Paths.Versions));
    }

    [Fact]
    public void A_version_that_is_running_or_needed_is_not_removed()
    {
        Need([Second], [("core", 1)]);
        Assert.False(_folders.Acquire(Third));
        _folders.Release(Third);
        CleanUp(VersionRetention.None);
        Assert.True(Directory.Exists(Paths.Version(First)));

        Need([First, Second], []);
        Assert.False(_folders.Acquire(Third));
        _folders.Release(Third);
        CleanUp(VersionRetention.None);
        Assert.True(Directory.Exists(Paths.Version(First)));
    }

    [Theory]
    [InlineData(VersionRetention.None, false)]
    [InlineData(VersionRetention.Short, false)]
    [InlineData(VersionRetention.UntilSettled, true)]
    public void An_unneeded_version_is_kept_while_a_rollback_may_need_it(VersionRetention stay, bool stays)
    {
        CleanUp(VersionRetention.None);
        Assert.True(Directory.Exists(Paths.Version(First)));

        Need([Second], []);
        CleanUp(stay);
        Assert.Equal((stays, true), (Directory.Exists(Paths.Version(First)), Directory.Exists(Paths.Version(Second))));
    }

    [Fact]
    public void Abandoned_installations_are_deleted_and_running_ones_are_kept()
    {
        Need([Second], []);
        Directory.CreateDirectory(Paths.Version(First) + VersionFolders.StagingSuffix);
        Directory.CreateDirectory(Paths.Version(Third) + VersionFolders.StagingSuffix);
        _folders.Acquire(new VersionKey("core", 4, "cccc"));
        Directory.CreateDirectory($"{Paths.Versions}/core/4-cccc{VersionFolders.StagingSuffix}");
        CleanUp(VersionRetention.UntilSettled);

        Assert.Equal(
            ["1-aaaa", "2-bbbb", "4-cccc.new"],
            Directory.GetDirectories($"{Paths.Versions}/core").Select(Path.GetFileName).Order(StringComparer.Ordinal)
        );
    }

    private void Install(VersionKey key)
    {
        _folders.Acquire(key);
        File.WriteAllText($"{Directory.CreateDirectory(Paths.Version(key)).FullName}/what", key.Content);
        _folders.MarkReady(key);
        _folders.Release(key);
    }

    private void Need(VersionKey[] needed, (string Component, long Version)[] running) =>
        _folders.SetNeeded(new AgentEffect.KeepVersions(needed, running));

    private void CleanUp(VersionRetention stay) => _folders.Prune((_, _) => stay, _ => { });
}
