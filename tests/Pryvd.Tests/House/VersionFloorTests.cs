using System.Globalization;
using System.Reflection;
using System.Text.RegularExpressions;
using Pryvd.Commands;

namespace Pryvd.Tests.House;

/// <summary>A reader needs two releases in mind. Only the replay of logs and the conversions of stored data know earlier ones.</summary>
public sealed partial class VersionFloorTests
{
    private static readonly string[] Extensions = [".cs", ".proto", ".bash", ".sh", ".js", ".yaml"];

    [Fact]
    public void No_source_outside_Commands_and_Migrations_knows_an_earlier_release()
    {
        var found =
            from path in Directory.EnumerateFiles(Path.Combine(Repository.Root, "src"), "*", SearchOption.AllDirectories)
            let name = Path.GetRelativePath(Repository.Root, path)
            where Extensions.Contains(Path.GetExtension(path))
            where !name.Split('/').Any(folder => folder is "Commands" or "Migrations" or "bin" or "obj")
            from mention in FindMentions(File.ReadAllText(path))
            select $"{name}: {mention}";

        Assert.True(!found.Any(), string.Join(Environment.NewLine, found));
    }

    [Theory]
    [InlineData("// A node of 0.7 sends nothing.", true)]
    [InlineData("// Releases before\n    // 0.8 send nothing.", true)]
    [InlineData("/// <summary>Empty below cluster version 5.</summary>", true)]
    [InlineData("if (state.Cluster.ClusterVersion >= FeatureVersions.Standbys)", true)]
    [InlineData("node.CommandVersion >= 8", true)]
    [InlineData("var share = 0.4 * Dead; // Costs 0.1 s on core/0.1.", false)]
    [InlineData("// Needs pryvd 0.100, or restic before 0.17.", false)]
    public void Mentions_of_earlier_releases_are_recognized(string source, bool isFound) =>
        Assert.Equal(isFound, FindMentions(source).Any());

    private static IEnumerable<string> FindMentions(string source)
    {
        var text = CommentBreak().Replace(source, " ");
        return Release()
            .Matches(text)
            .Concat(CommandSet().Matches(text))
            .Where(match => uint.Parse(match.Groups["number"].Value, CultureInfo.InvariantCulture) < CommandVersions.Floor)
            .Concat(Feature().Matches(text).Where(match => VersionOf(match.Groups[1].Value) <= CommandVersions.Floor))
            .Select(match => match.Value);
    }

    private static uint VersionOf(string feature) =>
        (uint)
            typeof(FeatureVersions)
                .GetField(feature, BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic)!
                .GetValue(null)!;

    [GeneratedRegex(@"\s*\n\s*///?\s*")]
    private static partial Regex CommentBreak();

    [GeneratedRegex(
        @"\b(release|version|pryvd|before|until|since|from|of|than|runs?|with) 0\.(?<number>[1-9][0-9]*)\b(?!\.[0-9]| ?(s|ms|%|D|seconds|times)\b)",
        RegexOptions.IgnoreCase
    )]
    private static partial Regex Release();

    [GeneratedRegex(@"(cluster version|command set( version)?|(Cluster|Command)Version:? [<>]=?) (?<number>[1-9][0-9]*)\b")]
    private static partial Regex CommandSet();

    [GeneratedRegex(@"FeatureVersions\.(\w+)")]
    private static partial Regex Feature();
}
