/// A parsed pattern, or a part of it.
indirect enum PatternTree {
    case character(CodePoints)
    /// An anchor, a flag or a backreference in the syntax of the engines.
    case verbatim(String)
    case alternatives([[PatternTree]])
    case group(opening: String, PatternTree)
    case lookaround(opening: String, PatternTree)
    case repeated(PatternTree, Repetition)

    struct Repetition {
        let least: Int
        let most: Int?
        var text: String
    }

    /// The pattern for RE2 and PCRE2. Each engine gives it the meaning of ECMA-262 or refuses it.
    var text: String {
        switch self {
        case .character(let codePoints): codePoints.text
        case .verbatim(let text): text
        case .alternatives(let branches): branches.map { $0.map(\.text).joined() }.joined(separator: "|")
        case .group(let opening, let inner), .lookaround(let opening, let inner): "\(opening)\(inner.text))"
        case .repeated(let inner, let repetition): inner.text + repetition.text
        }
    }

    /// A text that probably matches. Lookaround and backreferences are ignored.
    ///
    /// - Parameter count: how often a part is repeated, as far as its bounds allow.
    func sample(repeating count: Int, stepsLeft: inout Int) -> String {
        stepsLeft -= 1
        var text = ""
        switch self {
        case .verbatim, .lookaround: break
        case .character(let codePoints):
            stepsLeft -= codePoints.ranges.count / 16
            text = String(codePoints.sample)
        case .group(_, let inner): text = inner.sample(repeating: count, stepsLeft: &stepsLeft)
        case .alternatives(let branches):
            for part in branches[0] where stepsLeft > 0 { text += part.sample(repeating: count, stepsLeft: &stepsLeft) }
        case .repeated(let inner, let repetition):
            for _ in 0..<max(repetition.least, min(count, repetition.most ?? count)) {
                guard stepsLeft > 0 else { break }
                text += inner.sample(repeating: count, stepsLeft: &stepsLeft)
            }
        }
        return text
    }
}
