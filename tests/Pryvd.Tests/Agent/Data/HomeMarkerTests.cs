using Pryvd.Agent.Data;
using Pryvd.Tests.Agent.Core;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Agent.Data;

/// <summary>Invariant 11: the marker of a home stays readable across upgrades.</summary>
public sealed class HomeMarkerTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    [Fact]
    public void A_marker_without_the_newer_fields_can_be_read()
    {
        File.WriteAllText(
            _folder.In(HomeMarker.FileName),
            """{"ClusterId":"c1","Instance":"core/0","Generation":7,"MadeAt":"2026-01-01T00:00:00+00:00"}"""
        );
        var marker = HomeMarker.Read(_folder.Path)!;
        Assert.Equal(("core/0", 7, "", false), (marker.Instance, marker.Generation, marker.Left, marker.IsReturned));
    }

    /// <summary>
    /// S9: users who were removed while the instance was stopped are deleted at its next start, even if it has moved since.
    /// </summary>
    [Fact]
    public void S9_a_home_keeps_its_creation_time_when_it_moves()
    {
        var (created, moved) = (
            new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero),
            new DateTimeOffset(2026, 2, 1, 0, 0, 0, TimeSpan.Zero)
        );
        var assignment = Make.Assignment(Make.Core0, 7);

        Assert.Equal(
            created,
            HomeMarker.ForRestoredCopy("c1", assignment, moved, HomeMarker.Create("c1", assignment, created)).MadeAt
        );
        Assert.Equal(moved, HomeMarker.ForRestoredCopy("c1", assignment, moved, copied: null).MadeAt);
    }

    public void Dispose() => _folder.Dispose();
}
