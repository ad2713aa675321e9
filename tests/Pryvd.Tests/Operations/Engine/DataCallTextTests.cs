using Google.Protobuf;
using Pryv.Internal.V1;
using Pryvd.Operations.Work;

namespace Pryvd.Tests.Operations;

/// <summary>M13: the names, arguments and output are those that a node of 0.9 sends and reads.</summary>
public sealed class DataCallTextTests
{
    public static TheoryData<string, string, string, string, string, int> Calls =>
        new()
        {
            { """{ "measure": {} }""", "home-size", "", """{ "bytes": 0 }""", "0", 0 },
            { """{ "swap": {} }""", "move-swap", "", "{}", "", 0 },
            { """{ "swap": {} }""", "move-swap", "", """{ "mirrorEnd": { "stream": -7, "position": 9 } }""", "-7 9", 0 },
            {
                """{ "describePatch": {} }""",
                "patch-describe",
                "kept",
                """{ "patch": { "copy": "0a", "bytes": 5, "marker": "e30=" } }""",
                "0a 5 e30=",
                0
            },
            { """{ "describePatch": { "copy": "0a" } }""", "patch-describe", "0a", "{}", "", 0 },
            { """{ "keepPresent": { "timeoutSeconds": 30 } }""", "patch-keep-present", "30", """{ "copy": "0b" }""", "0b", 0 },
            { """{ "takeRestorePoint": {} }""", "restore-point", "", "{}", "", 0 },
            { """{ "syncLast": {} }""", "standby-last", "", "{}", "", 0 },
            { """{ "awaitChange": {} }""", "standby-changes", "", """{ "hasChanged": true }""", "", 1 },
            { """{ "awaitChange": {} }""", "standby-changes", "", """{ "hasChanged": false }""", "", 0 },
            { """{ "setMirrorTarget": { "port": 7414 } }""", "standby-mirror", "", "{}", "", 0 },
        };

    [Theory]
    [MemberData(nameof(Calls))]
    public void A_call_and_its_reply_are_translated_in_both_directions(
        string callJson,
        string name,
        string arguments,
        string replyJson,
        string output,
        int exitCode
    )
    {
        var (call, reply) = (JsonParser.Default.Parse<DataCall>(callJson), JsonParser.Default.Parse<DataReply>(replyJson));
        var opening = new StreamOpening { What = DataCallText.NameOf(call), Call = call };
        DataCallText.AddArguments(opening);
        opening.Call = null;

        Assert.Equal((name, arguments), (opening.What, opening.Since));
        Assert.Equal(call, DataCallText.ReadCall(opening));
        Assert.Equal((output, exitCode), DataCallText.WriteReply(reply));
        Assert.Equal(reply, DataCallText.ReadReply(call, output + "\n", exitCode));
    }

    [Theory]
    [InlineData("0a", "", "0a")]
    [InlineData("0a", "0b", "0a 0b")]
    public void A_patch_is_a_stream_whose_copies_are_also_sent_as_words(string wanted, string present, string words)
    {
        var opening = new StreamOpening
        {
            What = PatchSource.Stream.Name,
            Patch = new() { WantedCopy = wanted, PresentCopy = present },
        };
        DataCallText.AddArguments(opening);

        Assert.Equal((words, opening.Patch), (opening.Since, DataCallText.ReadPatch(opening)));
        Assert.Null(DataCallText.ReadCall(opening));
    }
}
