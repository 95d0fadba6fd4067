extension Double {
    /// The number with exactly `places` decimal places, such as 1.50. Numbers that are not finite or have more than 15
    /// digits have the format of Swift.
    package func text(places: Int) -> String {
        var factor = 1.0
        for _ in 0..<places { factor *= 10 }
        let scaled = (self.magnitude * factor).rounded()
        guard scaled < 1e15 else { return "\(self)" }
        let digits = String(Int64(scaled))
        let sign = self < 0 && scaled > 0 ? "-" : ""
        guard places > 0 else { return sign + digits }
        let padded = String(repeating: "0", count: max(0, places + 1 - digits.count)) + digits
        return "\(sign)\(padded.dropLast(places)).\(padded.suffix(places))"
    }
}
