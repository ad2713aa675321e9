using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Copies;

namespace Pryvd.Cli.Verbs;

internal static class DataDelete
{
    public static Option<bool> AcceptLoss() =>
        new("--accept-loss") { Description = "With --yes: allow deleting the last good copy of an instance's data" };

    public static Verb Create(GlobalOptions globals)
    {
        var copy = new Argument<string>("COPY") { Description = "The id that 'pryvd data list' shows" };
        var acceptLoss = AcceptLoss();
        var yes = Flags.Yes();
        var verb = new Verb("delete", "Permanently delete one copy of an instance's data", "pryvd data delete 3f9c02ab")
        {
            copy,
            acceptLoss,
            yes,
        };
        return verb.WithAction(globals, async call =>
        {
            var id = call.Value(copy);
            var consent = new Consent(call.Value(yes), call.Value(acceptLoss) || !call.Value(yes));
            var listing = new CopyListing(call);
            var reply = await listing.OnNodesAsync("", measure: true);
            var deleted = reply.Copies.FirstOrDefault(item => item.Id == id) is { } onNode
                ? await DeleteOnNodeAsync(call, listing.Describe(onNode), onNode, consent)
                : await DeleteBackupAsync(call, listing, reply, id, consent);
            call.Output.Print(new JsonObject { ["deleted"] = id }, Visible.Sanitize($"Deleted {deleted}."));
        });
    }

    private static async Task<string> DeleteOnNodeAsync(Call call, string description, CopyInfo copy, Consent consent)
    {
        // Ask for confirmation only if the deletion is possible. Otherwise the daemon rejects the request and reports the reason.
        var verdict = CopyCodes.Parse(copy.Deletion, DeleteVerdict.Allowed);
        var isLastGood = verdict == DeleteVerdict.LastGoodCopy;
        var needsConfirmation = isLastGood || verdict == DeleteVerdict.Allowed;
        if (needsConfirmation)
        {
            var warning = isLastGood ? $" It may be the last good copy of {copy.Instance} on any node." : "";
            if (copy.Reason == CopyCodes.Format(CopyReason.LeftBehind))
            {
                warning += " The copy may contain writes that exist nowhere else.";
            }

            await Question.Confirm(call, consent.Yes, $"This permanently deletes {description}.{warning}");
        }

        var request = new DeleteCopyRequest { Id = copy.Id, AcceptLoss = isLastGood && consent.AcceptsLoss };
        await call.Once(options => call.Daemon.Data.DeleteCopyAsync(request, options), Call.DefaultLongTimeout);
        return description;
    }

    private static async Task<string> DeleteBackupAsync(
        Call call,
        CopyListing listing,
        ListCopiesReply reply,
        string id,
        Consent consent
    )
    {
        var stored = await listing.BackupsAsync(reply);
        var backup = listing.RequireBackup(reply, stored, id);
        await Question.Confirm(call, consent.Yes, $"This permanently deletes {listing.Describe(backup)}.");
        await stored.DeleteAsync(call, [backup], consent.Yes, acceptLoss: consent is { Yes: true, AcceptsLoss: true });
        return listing.Describe(backup);
    }

    /// <summary>The confirmations given for a deletion.</summary>
    /// <param name="AcceptsLoss">
    /// Whether the user accepts losing data. True if --accept-loss is given, or if the interactive prompt includes the data-loss
    /// warning.
    /// </param>
    private sealed record Consent(bool Yes, bool AcceptsLoss);
}
