using System.Text.Json.Nodes;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Pryvd.Cli.VarFiles;

/// <summary>Turns the value at the parser's position into JSON.</summary>
internal sealed class YamlValue(IParser parser, Func<Mark, string, CliException> errorAt)
{
    private const int MaxDepth = 32;

    public JsonNode? Read(int depth = 0)
    {
        if (depth > MaxDepth)
        {
            throw errorAt(parser.Current!.Start, $"the value is nested more than {MaxDepth} deep.");
        }

        if (parser.Current is NodeEvent node)
        {
            CheckTag(node, isTop: depth == 0);
        }

        return parser.Current switch
        {
            Scalar => ReadScalar(),
            SequenceStart => ReadList(depth),
            MappingStart => ReadObject(depth),
            AnchorAlias alias => throw errorAt(
                alias.Start,
                $"'*{alias.Value}' is a YAML alias, which is not supported; write the full value instead."
            ),
            var other => throw errorAt(other!.Start, "a value is missing here."),
        };
    }

    private void CheckTag(NodeEvent node, bool isTop)
    {
        if (node.Tag.IsEmpty || isTop && node.Tag.Value == VarFile.SecretTag || node.Tag.Value is YamlScalar.TextTag)
        {
            return;
        }

        throw errorAt(
            node.Start,
            node.Tag.Value == VarFile.SecretTag
                ? "!secret must apply to the whole value of a key, because only whole values can be encrypted."
                : $"the tag {node.Tag.Value} is unknown; only !secret and !!str are supported."
        );
    }

    private JsonNode? ReadScalar()
    {
        var scalar = parser.Consume<Scalar>();
        return YamlScalar.TryRead(scalar, out var value)
            ? value
            : throw errorAt(
                scalar.Start,
                $"'{scalar.Value}' cannot be represented in JSON; put it in quotes to make it a string."
            );
    }

    private JsonArray ReadList(int depth)
    {
        parser.Consume<SequenceStart>();
        var list = new JsonArray();
        while (!parser.TryConsume<SequenceEnd>(out _))
        {
            list.Add(Read(depth + 1));
        }

        return list;
    }

    private JsonObject ReadObject(int depth)
    {
        parser.Consume<MappingStart>();
        var map = new JsonObject();
        while (!parser.TryConsume<MappingEnd>(out _))
        {
            if (!parser.TryConsume<Scalar>(out var key))
            {
                throw errorAt(parser.Current!.Start, "a key inside a value must be a plain string.");
            }

            if (!map.TryAdd(key.Value, Read(depth + 1)))
            {
                throw errorAt(key.Start, $"'{key.Value}' appears twice.");
            }
        }

        return map;
    }
}
