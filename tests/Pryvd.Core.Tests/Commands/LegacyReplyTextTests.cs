using System.Text.RegularExpressions;
using Pryv.Consensus;
using Pryv.Internal.V1;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Tests.House;

namespace Pryvd.Tests.Commands;

public sealed partial class LegacyReplyTextTests
{
    private const string Current = "'a b' is not a valid key; use only letters, digits and ._-/";
    private const string Legacy = "'a b' is no key; it has letters, digits and ._-/";

    [Theory]
    [InlineData(FeatureVersions.ReplyWording - 1, Legacy)]
    [InlineData(FeatureVersions.ReplyWording, Current)]
    public void Only_the_stored_reply_has_the_wording_of_the_clusters_version(uint version, string stored)
    {
        var records = new MemoryRecords();
        var bootstrap = Make.Bootstrap();
        bootstrap.BootstrapCluster.Node.CommandVersion = CommandVersions.Known;
        records.Apply(bootstrap);
        var raise = Make.Envelope(envelope => envelope.RaiseClusterVersion = new RaiseClusterVersion { Version = version });
        Assert.Equal(ReplyCodes.Ok, records.Apply(raise).Code);
        var command = Make.Set("cluster", "a b", "1").With(Make.RequestId(1), 1);

        var first = records.Apply(command);

        Assert.StartsWith(Current, first.Message, StringComparison.Ordinal);
        Assert.Equal(first, records.Apply(command));
        var row = records.FindReply(new RequestId(Make.RequestId(1), new LogIndex(1)))!;
        Assert.StartsWith(stored, row.Message, StringComparison.Ordinal);
    }

    /// <summary>If a message is reworded without this table, nodes of 0.4 and of this version store different rows.</summary>
    [Fact]
    public void Every_phrase_is_still_used_and_converts_in_both_directions()
    {
        var sources = string.Concat(
            ((string[])["Commands", "Model"])
                .SelectMany(folder =>
                    Directory.EnumerateFiles(
                        Path.Combine(Repository.Root, "src/pryvd/Core", folder),
                        "*.cs",
                        SearchOption.AllDirectories
                    )
                )
                .Where(path => Path.GetFileNameWithoutExtension(path) != nameof(LegacyReplyText))
                .Select(File.ReadAllText)
        );
        sources = LiteralSeam().Replace(sources, "");
        Assert.All(LegacyReplyText.Phrases, phrase =>
        {
            Assert.True(sources.Contains(phrase.Current, StringComparison.Ordinal), $"no message contains '{phrase.Current}'");
            Assert.Equal(phrase.Legacy, LegacyReplyText.ToLegacy(new CommandReply { Message = phrase.Current }).Message);
            Assert.Equal(phrase.Current, LegacyReplyText.ToCurrent(new CommandReply { Message = phrase.Legacy }).Message);
        });
    }

    /// <summary>Matches the code between two string literals that are joined with a plus sign.</summary>
    [GeneratedRegex(@"""\s*\+ \$?""")]
    private static partial Regex LiteralSeam();
}
