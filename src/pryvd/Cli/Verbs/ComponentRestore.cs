using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Copies;

namespace Pryvd.Cli.Verbs;

internal static class ComponentRestore
{
    public static Verb Create(GlobalOptions globals)
    {
        var target = ComponentArguments.Target();
        var at = PastTime.Option("The time to return to, such as '10 minutes ago' or '2026-05-01 12:00'");
        at.Required = true;
        var (cause, detach, yes) = (NodeOperation.Cause(), JobStart.Detach(), Flags.Yes());
        var verb = new Verb(
            "restore",
            "Restore the data of an earlier time from the history or a backup. The current data is kept for a day",
            "pryvd component restore db --at '10 minutes ago'",
            "pryvd component restore core/1 --at '2026-05-01 12:00'"
        )
        {
            target,
            at,
            cause,
            detach,
            yes,
        };
        return verb.WithAction(globals, async call =>
        {
            var search = new PointInTime(call);
            var copies = await search.ChooseAsync(call.Value(target), call.Value(at)!);
            var plan = copies.Select(copy => $"The data of {copy.Instance} is replaced with {search.Describe(copy)}.").ToList();
            if (search.MayLackMovedUsers)
            {
                plan.Add(PointInTime.MovedUsersWarning);
            }

            await Question.Confirm(call, call.Value(yes), $"{string.Join('\n', plan)}\nLater writes will be missing.");
            if (call.Value(yes))
            {
                plan.ForEach(line => Report.Note(call.Terminal, line));
            }

            foreach (var copy in copies)
            {
                var reply = await RequestAsync(call, copy, call.Value(cause) ?? "");
                await JobStart.FollowAsync(call, reply, call.Value(detach), $"restores {copy.Instance}");
                if (!call.Value(detach))
                {
                    await NoteUndoAsync(call, copy.Instance, reply.Versions[0]);
                }
            }
        });
    }

    private static Task<WriteReply> RequestAsync(Call call, ChosenCopy copy, string cause)
    {
        if (copy.OnNode is not { } onNode)
        {
            return BackupRestore.RequestAsync(call, copy.Backup!, onlyVerify: false, cause);
        }

        var request = new RestoreCopyRequest { Id = onNode.Id, Cause = cause };
        return call.Write(request, options => call.Daemon.Data.RestoreCopyAsync(request, options));
    }

    private static async Task NoteUndoAsync(Call call, string instance, long job)
    {
        var reply = await new CopyListing(call).OnNodesAsync(instance.Split('/')[0], measure: false);
        var retired = CopyCodes.Format(CopyRole.Retired);

        // The restore job keeps the data that it replaced, one copy for each replica. Only the primary's copy has a time.
        if (reply.Copies.Where(copy => copy.Job == job && copy.Role == retired).MaxBy(copy => copy.TimeMs) is { } previous)
        {
            Report.Note(call.Terminal, $"'pryvd data restore {previous.Id}' undoes the restore of {instance}.");
        }
    }
}
