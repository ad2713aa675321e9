using Pryvd.Hosting;

namespace Pryvd.Cli.Manual;

/// <summary>Generates the pryvd.yaml(5) man page from the same definitions as the flags and environment variables.</summary>
internal static class SettingsPage
{
    public static string Render(IReadOnlyList<SettingKey> settings)
    {
        var page = new ManText("pryvd.yaml", 5)
            .Heading("NAME")
            .Paragraph("pryvd.yaml - settings of one node")
            .Heading("SYNOPSIS")
            .Paragraph(DaemonOptions.DefaultConfigFile)
            .Heading("DESCRIPTION")
            .Paragraph(
                "All settings are optional. The cluster stores its own configuration; this file contains only machine-specific settings. "
                    + "It is YAML with one key: value per line; an unknown key is rejected with its line number."
            )
            .Paragraph(
                "Each setting is also a flag of pryvd run and an environment variable. A flag overrides a variable, and a variable overrides the file."
            )
            .Heading("SETTINGS");
        foreach (var setting in settings)
        {
            page.Term(
                $"{setting.Key}:",
                Placeholder(setting.Kind),
                $"{setting.Help}. Flag {setting.Flag}, variable {setting.Variable}."
            );
        }

        return page.Heading("CHANGING A SETTING")
            .Paragraph(
                "systemctl reload pryvd reads the file again and applies log_level. Other changes are logged and take "
                    + "effect after systemctl restart pryvd. A restart hands leadership over first and leaves instances "
                    + "running. An invalid file changes nothing. Both reload and pryvd check-config report the line and the "
                    + "reason."
            )
            .Heading("EXAMPLE")
            .Example([
                "name: n1",
                "advertise: n1.example",
                "tags:",
                "  disk: ssd",
                "peers:",
                "  - n2.example",
                "token_file: /etc/pryvd/join-token",
            ])
            .Heading("SEE ALSO")
            .Paragraph("pryvd(1)")
            .ToString();
    }

    private static string Placeholder(SettingKind kind) =>
        kind switch
        {
            SettingKind.List => "LIST",
            SettingKind.Map => "NAME: VALUE ...",
            SettingKind.Path => "PATH",
            _ => "VALUE",
        };
}
