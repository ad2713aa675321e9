using System.Text;
using Pryv.V1;
using Pryvd.Cli.Parsing;
using Pryvd.Specs.Yaml;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Pryvd.Cli.VarFiles;

/// <summary>
/// Parses a variable file with a streaming YAML parser. This limits the nesting depth and the number of values, and gives every
/// error a line and column. YAML aliases are rejected, because a few of them can expand to gigabytes.
/// </summary>
/// <param name="scope">The scope of a file that has only keys and values, or null for a file with scopes.</param>
/// <param name="large">Replaces the text.</param>
internal sealed class VarFileReader(string yaml, string? scope = null, LargeVarFile? large = null)
{
    private readonly YamlParser _parser = new(yaml, large);
    private readonly List<VarAssignment> _assignments = [];
    private readonly HashSet<(string, string)> _seen = [];

    public IReadOnlyList<VarAssignment> Read()
    {
        try
        {
            ReadDocument();
        }
        catch (YamlException e)
        {
            throw ErrorAt(e.Start, $"invalid YAML: {e.Message}");
        }

        return _assignments;
    }

    private void ReadDocument()
    {
        _parser.Consume<StreamStart>();
        if (_parser.TryConsume<StreamEnd>(out _))
        {
            return;
        }

        _parser.Consume<DocumentStart>();
        if (_parser.Accept<MappingStart>(out _))
        {
            ReadMap(scope is null ? ReadScope : key => ReadVar(scope, key));
        }
        else if (!(_parser.TryConsume<Scalar>(out var scalar) && YamlScalar.IsNull(scalar)))
        {
            throw ErrorAt(
                scalar?.Start ?? _parser.Current!.Start,
                $"the file must contain {(scope is null ? "scopes, each with " : "")}keys and values."
            );
        }

        _parser.Consume<DocumentEnd>();
        if (!_parser.Accept<StreamEnd>(out _))
        {
            throw ErrorAt(_parser.Current!.Start, "there is a second document; only one is allowed.");
        }
    }

    private void ReadScope(Scalar name)
    {
        if (ScopeText.Validate(name.Value) is { } error)
        {
            throw CliException.Failed(ErrorAt(name.Start, error).Message, "for a file without scopes, name one with --scope");
        }

        if (_parser.TryConsume<Scalar>(out var nothing) && YamlScalar.IsNull(nothing))
        {
            return;
        }

        if (!_parser.Accept<MappingStart>(out _))
        {
            throw ErrorAt(nothing?.Start ?? _parser.Current!.Start, $"{name.Value} must contain keys with values.");
        }

        ReadMap(key => ReadVar(name.Value, key));
    }

    private void ReadVar(string owner, Scalar key)
    {
        if (!_seen.Add((owner, key.Value)))
        {
            throw ErrorAt(key.Start, $"'{key.Value}' appears twice in {owner}.");
        }

        if (_assignments.Count == VarFile.MaxVars)
        {
            throw ErrorAt(key.Start, $"there are more than {VarFile.MaxVars} variables, the maximum for a cluster.");
        }

        var isSecret = _parser.Current is NodeEvent { Tag.IsEmpty: false } node && node.Tag.Value == VarFile.SecretTag;
        var value = new YamlValue(_parser, ErrorAt).Read();
        if (isSecret && VarFile.IsMask(value))
        {
            throw ErrorAt(
                key.Start,
                $"'{key.Value}' is a masked secret: {VarFile.Mask} is not its value. Export with --reveal, write the "
                    + "real value, or omit the line to leave the secret unchanged."
            );
        }

        large?.EndVariable(key.Start.Line);
        var json = value?.ToJsonString() ?? "null";
        if (Encoding.UTF8.GetByteCount(json) > VarText.MaxValueBytes)
        {
            throw ErrorAt(
                key.Start,
                $"the value of '{key.Value}' has more than {VarText.MaxValueBytes} bytes, the maximum for a variable."
            );
        }

        _assignments.Add(
            new VarAssignment
            {
                Scope = owner,
                Key = key.Value,
                Json = json,
                Secret = isSecret,
            }
        );
    }

    private void ReadMap(Action<Scalar> readValue)
    {
        _parser.Consume<MappingStart>();
        while (!_parser.TryConsume<MappingEnd>(out _))
        {
            if (!_parser.TryConsume<Scalar>(out var key))
            {
                throw ErrorAt(_parser.Current!.Start, "a scope or key must be a plain string.");
            }

            readValue(key);
        }
    }

    private static CliException ErrorAt(Mark at, string message) =>
        CliException.Failed($"line {at.Line}, column {at.Column}: {message}");
}
