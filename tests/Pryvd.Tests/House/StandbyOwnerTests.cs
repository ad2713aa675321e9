namespace Pryvd.Tests.House;

/// <summary>Rules for standbys drift apart when code outside their folder knows their files or their kind.</summary>
public sealed class StandbyOwnerTests
{
    private const string Daemon = "src/pryvd/Daemon";

    [Theory]
    [InlineData("", "StandbyFolder")]
    [InlineData("/Operations", "IsMirrored")]
    public void Only_the_owner_and_the_conversion_of_old_images_know_the_kinds(string folder, string word) =>
        Assert.DoesNotContain(FilesWith(Daemon + folder, word), path =>
            !path.Contains("/Standbys/", StringComparison.Ordinal) && !path.Contains("/Migrations/", StringComparison.Ordinal)
        );

    [Fact]
    public void The_owner_has_only_its_own_dependencies() => Assert.Empty(FilesWith($"{Daemon}/Standbys", "AgentContext"));

    private static IEnumerable<string> FilesWith(string folder, string word) =>
        Repository.Sources(folder).Where(path => File.ReadAllText(path).Contains(word, StringComparison.Ordinal));
}
