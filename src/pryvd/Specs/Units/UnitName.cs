using System.Text.RegularExpressions;
using Pryvd.Model.Components;
using Pryvd.Specs.Compose;

namespace Pryvd.Specs.Units;

/// <summary>
/// The name of a unit, such as <c>app@blue.service</c>. Also expands the % specifiers in its settings (systemd.unit(5),
/// Specifiers).
/// </summary>
internal sealed partial class UnitName(string unit, UnitManager manager, ComposeSurroundings around)
{
    private readonly string _whole = Paths.Stem(unit);

    /// <summary>
    /// The component name, which cannot contain @. A template gets a suffix, so that <c>app@.service</c> does not collide with
    /// <c>app.service</c>.
    /// </summary>
    public string Component => Foreign().Replace(IsTemplate ? $"{_whole}instances" : _whole, "-").Trim('-', '.', '_');

    /// <summary>Whether the unit is a template, with nothing after the @.</summary>
    public bool IsTemplate => _whole.EndsWith('@');

    /// <summary>Returns the unit name of one instance of this template.</summary>
    public string Template(string instance) => unit.Replace("@.", $"@{instance}.", StringComparison.Ordinal);

    private string Prefix => _whole.Split('@')[0];

    /// <summary>
    /// The instance name. For a template, this is a placeholder for the instance number, which only the node knows.
    /// </summary>
    private string Instance
    {
        get
        {
            if (IsTemplate)
            {
                return Texts.Variable(InstanceVariables.Ordinal);
            }

            return _whole.Contains('@', StringComparison.Ordinal) ? _whole[(_whole.IndexOf('@', StringComparison.Ordinal) + 1)..] : "";
        }
    }

    /// <summary>Expands the specifiers in a text. Unknown ones are left unchanged.</summary>
    /// <param name="text">One word of a setting.</param>
    /// <param name="file">The file that contains the setting.</param>
    public string Fill(string text, string file, Action<string> note) => Specifier().Replace(text, match => match.Value[1] switch
    {
        '%' => "%",
        'd' => Unknown(match.Value, note),
        'y' => file,
        'Y' => file[..Math.Max(0, file.LastIndexOf('/'))],
        'H' => HostName(MachineFacts.HostName(around)),
        'l' => HostName(MachineFacts.HostName(around).Split('.')[0]),
        var letter when MachineFacts.IsOfOneStart(letter) => OfOneStart(match.Value, MachineFacts.Of(letter, around)!, note),
        var letter => OfUnit(letter) ?? OfUser(letter) ?? manager.FolderOf(letter) ?? MachineFacts.Of(letter, around) ?? match.Value,
    });

    /// <summary>Expands the specifiers in a text that systemd will parse again, so % is escaped as %%.</summary>
    public string FillForUnit(string text, string file, Action<string> note) => Specifier().Replace(text, match => match.Value == "%%" ? match.Value : Fill(match.Value, file, note).Replace("%", "%%", StringComparison.Ordinal));

    private string? OfUnit(char letter) => letter switch
    {
        'i' => Instance,
        'I' => Unescaped(Instance),
        'n' => unit,
        'N' => _whole,
        'p' => Prefix,
        'P' => Unescaped(Prefix),
        'j' => LastOf(Prefix),
        'J' => Unescaped(LastOf(Prefix)),
        'f' => "/" + Unescaped(Instance.Length > 0 ? Instance : Prefix).TrimStart('/'),
        _ => null,
    };

    private string? OfUser(char letter) => letter switch
    {
        'u' => manager.User.Name,
        'U' => manager.User.Number,
        'g' => manager.Group,
        'G' => manager.User.Group,
        'h' => manager.User.Home,
        's' => manager.User.Shell,
        _ => null,
    };

    /// <summary>
    /// Uses the node name variable if the host name equals the node name, so that the value stays correct on other nodes.
    /// </summary>
    private string HostName(string name) => name.Length == 0 || name == ThisMachine.NodeName(around) ? Texts.Variable(InstanceVariables.Node) : name;

    private static string OfOneStart(string specifier, string value, Action<string> note)
    {
        note($"{specifier} was replaced with its current value on this machine, '{value}'; in a unit it could change after a reboot");
        return value;
    }

    private static string Unknown(string specifier, Action<string> note)
    {
        note($"{specifier} is the unit's credentials folder, which components do not have; store the credentials as cluster secrets, with 'pryvd var set --secret NAME=@FILE'");
        return specifier;
    }

    private static string LastOf(string prefix) => prefix[(prefix.LastIndexOf('-') + 1)..];

    /// <summary>Reverses unit name escaping, which writes a slash as a dash and other characters like <c>\x2d</c>.</summary>
    private static string Unescaped(string name) => Escape().Replace(name, match => match.Value == "-" ? "/" : $"{(char)Convert.ToByte(match.Value[2..], 16)}");

    [GeneratedRegex("%[%A-Za-z]", RegexOptions.CultureInvariant)]
    private static partial Regex Specifier();

    [GeneratedRegex(@"-|\\x[0-9a-fA-F]{2}", RegexOptions.CultureInvariant)]
    private static partial Regex Escape();

    [GeneratedRegex("[^A-Za-z0-9._-]+", RegexOptions.CultureInvariant)]
    private static partial Regex Foreign();
}
