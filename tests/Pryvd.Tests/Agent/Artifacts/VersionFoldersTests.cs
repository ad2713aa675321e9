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
        _folders = new VersionFolders(Paths) { ShortStay = TimeSpan.Zero };
        Made(First);
        Made(Second);
    }

    private AgentPaths Paths => new(_folder.Path);

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_version_that_comes_back_is_there_at_once_also_under_its_former_path()
    {
        Need([Second], []);
        Tidy(VersionStay.UntilSettled);

        Assert.True(_folders.Begin(Third));
        _folders.End(Third);
        Need([Third], []);
        Tidy(VersionStay.None);
        Assert.Equal(("aaaa", "aaaa"), (File.ReadAllText($"{Paths.Version(Third)}/what"), File.ReadAllText($"{Paths.Version(First)}/what")));
        Assert.False(Directory.Exists(Paths.Version(Second)));

        Need([], []);
        Tidy(VersionStay.None);
        Tidy(VersionStay.None);
        Assert.Empty(Directory.GetFileSystemEntries($"{Paths.Versions}/core"));
    }

    [Fact]
    public void A_version_that_something_runs_from_or_waits_for_is_not_taken_away()
    {
        Need([Second], [("core", 1)]);
        Assert.False(_folders.Begin(Third));
        _folders.End(Third);
        Tidy(VersionStay.None);
        Assert.True(Directory.Exists(Paths.Version(First)));

        Need([First, Second], []);
        Assert.False(_folders.Begin(Third));
        _folders.End(Third);
        Tidy(VersionStay.None);
        Assert.True(Directory.Exists(Paths.Version(First)));
    }

    [Theory]
    [InlineData(VersionStay.None, false)]
    [InlineData(VersionStay.Short, false)]
    [InlineData(VersionStay.UntilSettled, true)]
    public void What_nothing_needs_stays_as_long_as_it_may_come_back(VersionStay stay, bool stays)
    {
        Tidy(VersionStay.None);
        Assert.True(Directory.Exists(Paths.Version(First)));

        Need([Second], []);
        Tidy(stay);
        Assert.Equal((stays, true), (Directory.Exists(Paths.Version(First)), Directory.Exists(Paths.Version(Second))));
    }

    [Fact]
    public void What_was_begun_and_given_up_goes_and_what_is_being_made_stays()
    {
        Need([Second], []);
        Directory.CreateDirectory(Paths.Version(First) + VersionFolders.Unfinished);
        Directory.CreateDirectory(Paths.Version(Third) + VersionFolders.Unfinished);
        _folders.Begin(new VersionKey("core", 4, "cccc"));
        Directory.CreateDirectory($"{Paths.Versions}/core/4-cccc{VersionFolders.Unfinished}");
        Tidy(VersionStay.UntilSettled);

        Assert.Equal(["1-aaaa", "2-bbbb", "4-cccc.new"], Directory.GetDirectories($"{Paths.Versions}/core").Select(Path.GetFileName).Order(StringComparer.Ordinal));
    }

    private void Made(VersionKey key)
    {
        _folders.Begin(key);
        File.WriteAllText($"{Directory.CreateDirectory(Paths.Version(key)).FullName}/what", key.Content);
        _folders.Finish(key);
        _folders.End(key);
    }

    private void Need(VersionKey[] needed, (string Component, long Version)[] running) => _folders.Need(new AgentEffect.KeepVersions(needed, running));

    private void Tidy(VersionStay stay) => _folders.Tidy((_, _) => stay, _ => { });
}
