using System.Collections;
using System.Globalization;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Pryv.Internal.V1;

namespace Pryvd.Commands;

/// <summary>
/// Computes the cluster version that a command needs, from the <c>since</c> and <c>words</c> options of its fields in
/// <c>command.proto</c>.
/// </summary>
internal static class FieldVersions
{
    /// <summary>The version rule of each command, keyed by the command's field number in the envelope.</summary>
    private static readonly Dictionary<int, FieldRule> Commands = CommandEnvelope
        .Descriptor.Oneofs.Single()
        .Fields.ToDictionary(field => field.FieldNumber, RuleOf);

    /// <param name="ValueVersions">The allowed values of the field, each with the version that introduced it. Null for free text and
    /// numbers.</param>
    /// <param name="Children">The rules for nested fields that may require a newer cluster version.</param>
    private sealed record FieldRule(
        FieldDescriptor Field,
        uint Since,
        Dictionary<string, uint>? ValueVersions,
        FieldRule[] Children
    )
    {
        public bool AffectsVersion => Since > CommandVersions.Floor || ValueVersions is not null || Children.Length > 0;
    }

    public static uint RequiredBy(CommandEnvelope command)
    {
        if (!Commands.TryGetValue((int)command.CommandCase, out var rule))
        {
            return CommandVersions.Floor;
        }

        return rule.Children.Length == 0 ? rule.Since : RequiredBy(rule, command);
    }

    private static uint RequiredBy(FieldRule rule, IMessage message)
    {
        var value = rule.Field.Accessor.GetValue(message);
        var isSet = rule.Field.HasPresence ? rule.Field.Accessor.HasValue(message) : IsSet(value);
        if (!isSet)
        {
            return CommandVersions.Floor;
        }

        if (rule.ValueVersions is { } values)
        {
            return Math.Max(rule.Since, values.GetValueOrDefault((string)value!, CommandVersions.Known));
        }

        return value switch
        {
            IList list => list.OfType<IMessage>()
                .Aggregate(rule.Since, (needs, item) => Math.Max(needs, RequiredByChildren(rule, item))),
            IMessage part => Math.Max(rule.Since, RequiredByChildren(rule, part)),
            _ => rule.Since,
        };
    }

    private static uint RequiredByChildren(FieldRule rule, IMessage message)
    {
        var needs = CommandVersions.Floor;
        foreach (var part in rule.Children)
        {
            needs = Math.Max(needs, RequiredBy(part, message));
        }

        return needs;
    }

    /// <summary>
    /// Whether a protobuf field without explicit presence is set. Such a field is serialized only if its value differs from the
    /// default.
    /// </summary>
    private static bool IsSet(object value) =>
        value switch
        {
            "" or false => false,
            string or true => true,
            ICollection items => items.Count > 0,
            ByteString bytes => !bytes.IsEmpty,
            _ => Convert.ToDouble(value, CultureInfo.InvariantCulture) != 0,
        };

    private static FieldRule RuleOf(FieldDescriptor field)
    {
        var options = field.GetOptions();
        var values = options?.GetExtension(CommandExtensions.Words);
        return new FieldRule(
            field,
            Math.Max(options?.GetExtension(CommandExtensions.Since) ?? 0, CommandVersions.Floor),
            values is not { Count: > 0 }
                ? null
                : values
                    .SelectMany(some => some.List.Split(' '), (some, word) => (word, some.Since))
                    .ToDictionary(StringComparer.Ordinal),
            field.FieldType != FieldType.Message || field.IsMap
                ? []
                : [.. field.MessageType.Fields.InFieldNumberOrder().Select(RuleOf).Where(rule => rule.AffectsVersion)]
        );
    }
}
