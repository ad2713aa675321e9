using System.Globalization;
using Google.Protobuf;
using Pryv.Internal.V1;
using Kind = Pryv.Internal.V1.DataCall.KindOneofCase;

namespace Pryvd.Operations.Work;

/// <summary>
/// Translates a <see cref="DataCall"/> for a node of 0.9, which sends its arguments as words and prints its reply. The file ends
/// with the support of that release.
/// </summary>
internal static class DataCallText
{
    private const string SizeName = "home-size";

    private static readonly Dictionary<Kind, string> Names = new()
    {
        [Kind.Measure] = SizeName,
        [Kind.Swap] = "move-swap",
        [Kind.DescribePatch] = "patch-describe",
        [Kind.KeepPresent] = "patch-keep-present",
        [Kind.TakeRestorePoint] = "restore-point",
        [Kind.SyncLast] = "standby-last",
        [Kind.AwaitChange] = "standby-changes",
        [Kind.SetMirrorTarget] = "standby-mirror",
    };

    public static string NameOf(DataCall call) => Names.GetValueOrDefault(call.KindCase, $"{call.KindCase}");

    public static void AddArguments(StreamOpening opening)
    {
        opening.Mirror = opening.Call?.SetMirrorTarget;
        opening.Since = opening switch
        {
            { Call.DescribePatch.Copy: var copy } => copy.Length > 0 ? copy : RestoreJob.PreUpdate,
            { Call.KeepPresent.TimeoutSeconds: var seconds } => seconds.ToString(CultureInfo.InvariantCulture),
            { Patch: { } patch } => $"{patch.WantedCopy} {patch.PresentCopy}".TrimEnd(),
            _ => opening.Since,
        };
    }

    /// <summary>Returns null if the opening asks for a stream.</summary>
    public static DataCall? ReadCall(StreamOpening opening)
    {
        var name = opening.What.EndsWith(SizeName, StringComparison.Ordinal) ? SizeName : opening.What;
        return Names.FirstOrDefault(item => item.Value == name).Key switch
        {
            Kind.Measure => new DataCall { Measure = new() },
            Kind.Swap => new DataCall { Swap = new() },
            Kind.DescribePatch => new DataCall
            {
                DescribePatch = new() { Copy = opening.Since == RestoreJob.PreUpdate ? "" : opening.Since },
            },
            Kind.KeepPresent => new DataCall { KeepPresent = new() { TimeoutSeconds = (int)Number(opening.Since) } },
            Kind.TakeRestorePoint => new DataCall { TakeRestorePoint = new() },
            Kind.SyncLast => new DataCall { SyncLast = new() },
            Kind.AwaitChange => new DataCall { AwaitChange = new() },
            Kind.SetMirrorTarget => new DataCall { SetMirrorTarget = opening.Mirror },
            _ => null,
        };
    }

    public static PatchRange ReadPatch(StreamOpening opening)
    {
        var copies = opening.Since.Split(' ', 2);
        return new PatchRange { WantedCopy = copies[0], PresentCopy = copies.ElementAtOrDefault(1) ?? "" };
    }

    public static (string Output, int ExitCode) WriteReply(DataReply reply) =>
        (
            reply switch
            {
                { HasBytes: true } => $"{reply.Bytes}",
                { MirrorEnd: { } end } => $"{end.Stream} {end.Position}",
                { Patch: { } patch } => $"{patch.Copy} {patch.Bytes} {patch.Marker.ToBase64()}",
                _ => reply.Copy,
            },
            reply.HasChanged ? 1 : 0
        );

    /// <summary>Output that is not understood gives a reply without a result.</summary>
    public static DataReply ReadReply(DataCall call, string output, int exitCode) =>
        (call.KindCase, output.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries)) switch
        {
            (Kind.Measure, [var bytes]) => new DataReply { Bytes = Number(bytes) },
            (Kind.Swap, [var stream, var position]) => new DataReply
            {
                MirrorEnd = new() { Stream = Number(stream), Position = Number(position) },
            },
            (Kind.DescribePatch, [var copy, var bytes, var marker]) => new DataReply
            {
                Patch = new()
                {
                    Copy = copy,
                    Bytes = Number(bytes),
                    Marker = ByteString.FromBase64(marker),
                },
            },
            (Kind.KeepPresent, [var copy]) => new DataReply { Copy = copy },
            (Kind.AwaitChange, _) => new DataReply { HasChanged = exitCode != 0 },
            _ => new DataReply(),
        };

    private static long Number(string text) => long.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : 0;
}
