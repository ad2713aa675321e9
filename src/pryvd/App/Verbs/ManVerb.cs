using System.CommandLine;
using Pryvd.Cli.Manual;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;

namespace Pryvd.Cli.Verbs;

/// <summary>
/// Prints the man pages that are shipped in the deb and rpm packages. The command is hidden from the help, because users read the
/// pages with man.
/// </summary>
internal static class ManVerb
{
    private const string ProgramPageName = "pryvd";
    private const string SettingsPageName = "pryvd.yaml";

    public static Verb Create(GlobalOptions globals)
    {
        var page = new Argument<string>("PAGE") { Description = $"{ProgramPageName} or {SettingsPageName}" };
        page.Validators.Add(result =>
        {
            if (Flags.NotOneOf("PAGE", result.Tokens[0].Value, [ProgramPageName, SettingsPageName]) is { } error)
            {
                result.AddError(error);
            }
        });
        var verb = new Verb("man", "Print a man page", "pryvd man pryvd | man -l -") { page };
        verb.Hidden = true;
        return verb.WithAction(globals, call =>
        {
            call.Terminal.Out.Write(
                call.Value(page) == ProgramPageName
                    ? CommandManPage.Render(CommandTree.Create(call.Terminal, call.EntryPoints))
                    : SettingsPage.Render(SettingKey.All)
            );
            return Task.CompletedTask;
        });
    }
}
