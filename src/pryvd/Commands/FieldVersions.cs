using System.Collections;
using System.Globalization;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Pryv.Internal.V1;

namespace Pryvd.Commands;

/// <summary>
/// Computes the command set version that a command's fields require, from the <c>since</c> and <c>words</c> options in
/// <c>command.proto</c>.
/// </summary>
internal static class FieldVersions
{
    /// <summary>Keyed by the field number in the envelope. Most commands have no nested fields to inspect.</summary>
    private static readonly Dictionary<int, Mark> Commands = CommandEnvelope.Descriptor.Oneofs.Single().Fields.ToDictionary(field => field.FieldNumber, MarkOf);

    /// <param name="Words">The allowed values of the field, each with the version that introduced it. Null for free text and
    /// numbers.</param>
    /// <param name="Below">The nested fields that can affect the version.</param>
    private sealed record Mark(FieldDescriptor Field, uint Since, Dictionary<string, uint>? Words, Mark[] Below)
    {
        public bool Matters => Since > CommandVersions.First || Words is not null || Below.Length > 0;
    }

    public static uint Of(CommandEnvelope command)
    {
        if (!Commands.TryGetValue((int)command.CommandCase, out var mark))
        {
            return CommandVersions.First;
        }

        return mark.Below.Length == 0 ? mark.Since : Of(mark, command);
    }

    private static uint Of(Mark mark, IMessage message)
    {
        var value = mark.Field.Accessor.GetValue(message);
        var isSet = mark.Field.HasPresence ? mark.Field.Accessor.HasValue(message) : IsSet(value);
        if (!isSet)
        {
            return CommandVersions.First;
        }

        if (mark.Words is { } words)
        {
            return Math.Max(mark.Since, words.GetValueOrDefault((string)value!, CommandVersions.Known));
        }

        return value switch
        {
            IList list => list.OfType<IMessage>().Aggregate(mark.Since, (needs, item) => Math.Max(needs, OfParts(mark, item))),
            IMessage part => Math.Max(mark.Since, OfParts(mark, part)),
            _ => mark.Since,
        };
    }

    private static uint OfParts(Mark mark, IMessage message)
    {
        var needs = CommandVersions.First;
        foreach (var part in mark.Below)
        {
            needs = Math.Max(needs, Of(part, message));
        }

        return needs;
    }

    /// <summary>Whether a field without explicit presence is serialized, which means that it has a non-default value.</summary>
    private static bool IsSet(object value) => value switch
    {
        "" or false => false,
        string or true => true,
        ICollection items => items.Count > 0,
        ByteString bytes => !bytes.IsEmpty,
        _ => Convert.ToDouble(value, CultureInfo.InvariantCulture) != 0,
    };

    private static Mark MarkOf(FieldDescriptor field)
    {
        var options = field.GetOptions();
        var words = options?.GetExtension(CommandExtensions.Words);
        return new Mark(
            field,
            Math.Max(options?.GetExtension(CommandExtensions.Since) ?? 0, CommandVersions.First),
            words is not { Count: > 0 } ? null : words.SelectMany(some => some.List.Split(' '), (some, word) => (word, some.Since)).ToDictionary(StringComparer.Ordinal),
            field.FieldType != FieldType.Message || field.IsMap ? [] : [.. field.MessageType.Fields.InFieldNumberOrder().Select(MarkOf).Where(mark => mark.Matters)]);
    }
}
