using System.Globalization;
using Pryvd.Model.Components;
using WorkOutput = Pryv.Internal.V1.WorkOutput;

namespace Pryvd.Model.Jobs;

/// <summary>
/// Below cluster version 11, the arguments of a task are words in <see cref="JobWork.Command"/>, and its output is words in
/// <see cref="WorkResult.Detail"/>. This is what nodes of 0.10 read and write, and what their stored jobs contain.
/// </summary>
public static class WorkText
{
    private const string SwapWord = "swap";
    private const string UnverifiedWord = "unverified";
    private const string ReceiptsWord = "receipts";

    private static readonly string[] Modes = ["", "last", "drained", "after-turn", "after-failure"];

    public static JobWork ToText(JobWork work)
    {
        var given = work.Arguments;
        string[] words =
        [
            given.Hook,
            .. given.Instances.Select(instance => $"{instance}"),
            given.BackupSubject,
            .. given.Urls,
            given.Image,
            Modes[(int)given.Mode],
        ];
        var text = string.Join(' ', words.Where(word => word.Length > 0));
        return work with { StoredArguments = null, Command = text.Length > 0 ? text : work.Command };
    }

    public static WorkArguments ReadArguments(JobWork work)
    {
        var words = work.Command.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return work.Action switch
        {
            JobWork.Hook => new() { Hook = work.Command },
            JobWork.UserHook => new() { Hook = words.FirstOrDefault(""), Instances = InstanceId.ParseValid(words) },
            JobWork.Save or JobWork.UserSave => new() { BackupSubject = work.Command },
            JobWork.Snapshot or JobWork.CopyOutput or JobWork.UserForget or JobWork.UserRemains => new()
            {
                Instances = InstanceId.ParseValid(words),
            },
            JobWork.Visit => new() { Urls = words },
            JobWork.Pull => new() { Image = work.Command },
            JobWork.Run => new(),
            _ => new() { Mode = (WorkMode)Math.Max(0, Array.IndexOf(Modes, work.Command)) },
        };
    }

    public static string Write(WorkOutput output) =>
        output switch
        {
            { Promotion: { SetAsideStream: not 0 } taken } => Join(' ', taken.TimeMs, 0, taken.SetAsideStream),
            { Promotion: { Stream: 0 } taken } => Join(' ', taken.TimeMs),
            { Promotion: { IsUnverified: true } taken } => Join(' ', taken.TimeMs, taken.Stream, UnverifiedWord),
            { Promotion: { HasReceipts: true } taken } => Join(' ', taken.TimeMs, taken.Stream, ReceiptsWord),
            { Promotion: { } taken } => Join(' ', taken.TimeMs, taken.Stream),
            { Image: { } image } => Join(',', image.Name, image.Id, image.Sha256, image.Size),
            { SwapsRoles: true } => SwapWord,
            { HasLastPassMs: true } => Join(' ', output.LastPassMs),
            _ => output.Snapshot + output.Cursor + string.Join(' ', output.OutdatedInstances),
        };

    /// <summary>A number that is missing or invalid counts as 0, which claims nothing.</summary>
    public static WorkOutput ReadOutput(string action, string text)
    {
        var words = text.Split(' ');
        return action switch
        {
            JobWork.Take => new()
            {
                Promotion = new()
                {
                    TimeMs = Number(words[0]) ?? 0,
                    Stream = Number(words.ElementAtOrDefault(1)) ?? 0,
                    IsUnverified = words is [_, _, UnverifiedWord],
                    HasReceipts = words is [_, _, ReceiptsWord],
                    SetAsideStream = words is [_, "0", var setAside] ? Number(setAside) ?? 0 : 0,
                },
            },
            JobWork.Pull when text.Split(',') is [var name, var id, var sha256, var digits] && Number(digits) is { } size => new()
            {
                Image = new()
                {
                    Name = name,
                    Id = id,
                    Sha256 = sha256,
                    Size = size,
                },
            },
            JobWork.Copy when Number(text) is { } lastPassMs => new() { LastPassMs = lastPassMs },
            JobWork.Copy => new() { SwapsRoles = text == SwapWord },
            JobWork.Snapshot => new() { Snapshot = text },
            JobWork.UserCopy => new() { Cursor = text },
            JobWork.UserForget or JobWork.UserRemains => new() { Erasure = ErasureText.ReadPage(action, text) },
            JobWork.Patch => new() { OutdatedInstances = { words } },
            _ => new(),
        };
    }

    private static string Join(char separator, params object[] values) =>
        string.Join(separator, values.Select(value => Convert.ToString(value, CultureInfo.InvariantCulture)));

    private static long? Number(string? text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
}
