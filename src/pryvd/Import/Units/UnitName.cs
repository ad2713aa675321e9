using System.Text.RegularExpressions;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>
/// The name of a unit, such as <c>app@blue.service</c>. Also expands the % specifiers in its settings (systemd.unit(5),
/// Specifiers).
/// </summary>
internal sealed partial class UnitName(string unit, UnitManager manager, ComposeEnvironment environment)
{
    private readonly string _stem = Paths.Stem(unit);

    /// <summary>
    /// The component name for the unit, which cannot contain @. The name of a template unit gets a suffix, so that
    /// <c>app@.service</c> does not collide with <c>app.service</c>.
    /// </summary>
    public string Component => InvalidCharacters().Replace(IsTemplate ? $"{_stem}instances" : _stem, "-").Trim('-', '.', '_');

    /// <summary>Whether the unit is a template, with nothing after the @.</summary>
    public bool IsTemplate => _stem.EndsWith('@');

    /// <summary>Returns the unit name of one instance of this template.</summary>
    public string Template(string instance) => unit.Replace("@.", $"@{instance}.", StringComparison.Ordinal);

    private string Prefix => _stem.Split('@')[0];

    /// <summary>
    /// The text after the @ in the unit name. For a template unit, this is a placeholder that is later replaced with the
    /// instance's number.
    /// </summary>
    private string Instance
    {
        get
        {
            if (IsTemplate)
            {
                return ComposeInterpolator.Variable(InstanceVariables.Ordinal);
            }

            return _stem.Contains('@', StringComparison.Ordinal)
                ? _stem[(_stem.IndexOf('@', StringComparison.Ordinal) + 1)..]
                : "";
        }
    }

    /// <summary>Expands the specifiers in a text. Unknown ones are left unchanged.</summary>
    /// <param name="text">One word of a setting.</param>
    /// <param name="file">The file that contains the setting.</param>
    public string Fill(string text, string file, Action<string> addNote) =>
        Specifier()
            .Replace(text, match => match.Value[1] switch
                {
                    '%' => "%",
                    'd' => WithCredentialsNote(match.Value, addNote),
                    'y' => file,
                    'Y' => file[..Math.Max(0, file.LastIndexOf('/'))],
                    'H' => HostName(MachineInfo.HostName(environment)),
                    'l' => HostName(MachineInfo.HostName(environment).Split('.')[0]),
                    var code when MachineInfo.MayChangeOnReboot(code) => WithRebootNote(
                        match.Value,
                        MachineInfo.ResolveSpecifier(code, environment)!,
                        addNote
                    ),
                    var code => ResolveUnitSpecifier(code)
                        ?? ResolveUserSpecifier(code)
                        ?? manager.FolderOf(code)
                        ?? MachineInfo.ResolveSpecifier(code, environment)
                        ?? match.Value,
                });

    /// <summary>
    /// Expands the % specifiers in a text that systemd will parse again. A literal % is therefore escaped as %%.
    /// </summary>
    public string FillForUnit(string text, string file, Action<string> addNote) =>
        Specifier()
            .Replace(text, match =>
                match.Value == "%%" ? match.Value : Fill(match.Value, file, addNote).Replace("%", "%%", StringComparison.Ordinal)
            );

    private string? ResolveUnitSpecifier(char code) =>
        code switch
        {
            'i' => Instance,
            'I' => Unescaped(Instance),
            'n' => IsTemplate ? Template(Instance) : unit,
            'N' => IsTemplate ? _stem + Instance : _stem,
            'p' => Prefix,
            'P' => Unescaped(Prefix),
            'j' => LastOf(Prefix),
            'J' => Unescaped(LastOf(Prefix)),
            'f' => "/" + Unescaped(Instance.Length > 0 ? Instance : Prefix).TrimStart('/'),
            _ => null,
        };

    private string? ResolveUserSpecifier(char code) =>
        code switch
        {
            'u' => manager.User.Name,
            'U' => manager.User.Uid,
            'g' => manager.Group,
            'G' => manager.User.Gid,
            'h' => manager.User.Home,
            's' => manager.User.Shell,
            _ => null,
        };

    /// <summary>
    /// Returns the replacement for a systemd host name specifier. If the host name equals the node name, the result is a variable
    /// that holds the node name. The value then stays correct on other nodes.
    /// </summary>
    private string HostName(string name) =>
        name.Length == 0 || name == LocalNodeConstraint.NodeName(environment)
            ? ComposeInterpolator.Variable(InstanceVariables.Node)
            : name;

    private static string WithRebootNote(string specifier, string value, Action<string> addNote)
    {
        addNote(
            $"{specifier} was replaced with its current value on this machine, '{value}'; in a unit it could change after a reboot"
        );
        return value;
    }

    private static string WithCredentialsNote(string specifier, Action<string> addNote)
    {
        addNote(
            $"{specifier} is the unit's credentials folder, which components do not have; store the credentials as "
                + "cluster secrets, with 'pryvd var set --secret NAME=@FILE'"
        );
        return specifier;
    }

    private static string LastOf(string prefix) => prefix[(prefix.LastIndexOf('-') + 1)..];

    /// <summary>
    /// Reverses systemd's unit name escaping, in which a slash becomes a dash and other special characters become sequences such
    /// as <c>\x2d</c>.
    /// </summary>
    private static string Unescaped(string name) =>
        Escape().Replace(name, match => match.Value == "-" ? "/" : $"{(char)Convert.ToByte(match.Value[2..], 16)}");

    [GeneratedRegex("%[%A-Za-z]", RegexOptions.CultureInvariant)]
    private static partial Regex Specifier();

    [GeneratedRegex(@"-|\\x[0-9a-fA-F]{2}", RegexOptions.CultureInvariant)]
    private static partial Regex Escape();

    [GeneratedRegex("[^A-Za-z0-9._-]+", RegexOptions.CultureInvariant)]
    private static partial Regex InvalidCharacters();
}
