using System.Runtime.CompilerServices;

namespace Pryv.Consensus.Core;

/// <summary>Thrown when a safety invariant of Raft is violated. The process then stops, so that it cannot corrupt data.</summary>
public sealed class InvariantException(string message) : Exception(message)
{
    /// <summary>Throws an exception if <paramref name="holds"/> is false.</summary>
    public static void Require(bool holds, string otherwise)
    {
        if (!holds)
        {
            throw new InvariantException(otherwise);
        }
    }

    /// <summary>
    /// Throws if the condition is false. The error text is formatted only in that case, because these checks run for every Raft
    /// message.
    /// </summary>
    public static void Require(bool holds, [InterpolatedStringHandlerArgument(nameof(holds))] ref Otherwise otherwise)
    {
        if (!holds)
        {
            throw new InvariantException(otherwise.ToString());
        }
    }

    /// <summary>An error message that is formatted only if the assertion fails.</summary>
    [InterpolatedStringHandler]
    public ref struct Otherwise
    {
        private DefaultInterpolatedStringHandler _text;

        public Otherwise(int literalLength, int formattedCount, bool holds, out bool isNeeded)
        {
            isNeeded = !holds;
            _text = holds ? default : new DefaultInterpolatedStringHandler(literalLength, formattedCount);
        }

        public void AppendLiteral(string text) => _text.AppendLiteral(text);

        public void AppendFormatted<T>(T value) => _text.AppendFormatted(value);

        public override string ToString() => _text.ToStringAndClear();
    }
}
